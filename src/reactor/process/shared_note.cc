#include "reactor/process/shared_note.h"

#include <sys/mman.h>
#include <unistd.h>

#include <cstring>

#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/process/process_info.h"

namespace shoal::reactor {
namespace {

constexpr std::size_t kNoteBytes = 4096;  // Zero bytes follow the text.

}  // namespace

SharedNote::SharedNote(const char* name) : file_(::memfd_create(name, MFD_CLOEXEC)) {
  if (!file_.open() || ::ftruncate(file_.get(), kNoteBytes) != 0) return;
  void* const bytes = ::mmap(nullptr, kNoteBytes, PROT_READ | PROT_WRITE, MAP_SHARED, file_.get(), 0);
  if (bytes != MAP_FAILED) bytes_ = static_cast<char*>(bytes);
}

SharedNote::~SharedNote() {
  if (bytes_ != nullptr) ::munmap(bytes_, kNoteBytes);
}

void SharedNote::append(std::string_view text) {
  if (bytes_ == nullptr) return;
  const std::size_t size = ::strnlen(bytes_, kNoteBytes);
  text.copy(bytes_ + size, kNoteBytes - size);
}

void SharedNote::clear() {
  if (bytes_ != nullptr) std::memset(bytes_, 0, kNoteBytes);
}

std::string SharedNote::text() const {
  return bytes_ == nullptr ? "" : std::string(bytes_, ::strnlen(bytes_, kNoteBytes));
}

std::string SharedNote::of_parent(std::string_view name) {
  const std::string directory = "/proc/" + std::to_string(::getppid()) + "/fd/";
  const std::string wanted = std::string("/memfd:").append(name).append(" (deleted)");
  std::string out;
  each_number_in(directory, [&](int fd) {
    const std::string path = directory + std::to_string(fd);
    if (link_target(path) != wanted) return;
    const Result<std::string> text = read_file(path, kNoteBytes);
    if (text.ok()) out = text.value().substr(0, text.value().find('\0'));
  });
  return out;
}

}  // namespace shoal::reactor
