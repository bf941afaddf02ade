#include "base/pages.h"

#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <new>

#include "base/check.h"

namespace shoal {
namespace {

#if defined(__SANITIZE_ADDRESS__)
constexpr bool kWatched = true;
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
constexpr bool kWatched = true;
#else
constexpr bool kWatched = false;
#endif
#else
constexpr bool kWatched = false;
#endif

[[nodiscard]] bool in_pages(std::size_t bytes) { return !kWatched && bytes >= kPagesBytesMin; }

/// Without memory the program ends as it does at `new`.
[[nodiscard]] void* or_exit(void* memory) {
  if (memory == nullptr && std::get_new_handler() != nullptr) std::get_new_handler()();
  SHOAL_ASSERT(memory != nullptr);
  return memory;
}

[[nodiscard]] void* map(std::size_t bytes) {
  void* const memory =
      ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  return or_exit(memory == MAP_FAILED ? nullptr : memory);
}

}  // namespace

void* reserve(std::size_t bytes) {
  if (bytes == 0) return nullptr;
  if (in_pages(bytes)) return map(bytes);
  return or_exit(std::malloc(bytes));
}

void* reserve_zeroed(std::size_t bytes) {
  if (bytes == 0) return nullptr;
  if (in_pages(bytes)) return map(bytes);
  return or_exit(std::calloc(1, bytes));
}

void unreserve(void* memory, std::size_t bytes) {
  if (memory == nullptr) return;
  if (!in_pages(bytes)) return std::free(memory);
  SHOAL_ASSERT(::munmap(memory, bytes) == 0);
}

void give_back_pages(void* memory, std::size_t bytes) {
  const auto page = static_cast<std::uintptr_t>(::getpagesize());
  const auto begin = (reinterpret_cast<std::uintptr_t>(memory) + page - 1) / page * page;
  const auto end = (reinterpret_cast<std::uintptr_t>(memory) + bytes) / page * page;
  if (begin < end) static_cast<void>(::madvise(reinterpret_cast<void*>(begin), end - begin, MADV_DONTNEED));
}

}  // namespace shoal
