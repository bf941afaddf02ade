// Feeds files, or all files of a directory, to a fuzz target once each: the seeds as a plain regression test, or one
// input that a fuzzer has found.
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <set>
#include <vector>

#include "target.h"

namespace {

int replay(const std::filesystem::path& path) {
  std::FILE* file = std::fopen(path.c_str(), "rb");
  if (file == nullptr) {
    std::fprintf(stderr, "cannot open %s\n", path.c_str());
    return 1;
  }
  std::vector<std::uint8_t> bytes;
  std::uint8_t block[4096];
  for (std::size_t n = 0; (n = std::fread(block, 1, sizeof block, file)) > 0;) {
    bytes.insert(bytes.end(), block, block + n);
  }
  std::fclose(file);
  // Of the exact size, so that ASan sees a read beyond the end.
  const auto input = std::make_unique<std::uint8_t[]>(bytes.size());
  std::copy(bytes.begin(), bytes.end(), input.get());
  return LLVMFuzzerTestOneInput(input.get(), bytes.size());
}

}  // namespace

int main(int argc, char** argv) {
  int inputs = 0;
  for (int i = 1; i < argc; ++i) {
    std::error_code error;
    if (!std::filesystem::is_directory(argv[i], error)) {
      if (replay(argv[i]) != 0) return 1;
      ++inputs;
      continue;
    }
    std::set<std::filesystem::path> sorted;
    for (const auto& entry : std::filesystem::directory_iterator(argv[i], error)) sorted.insert(entry.path());
    for (const std::filesystem::path& path : sorted) {
      if (replay(path) != 0) return 1;
      ++inputs;
    }
  }
  std::printf("%d inputs replayed\n", inputs);
  return inputs > 0 ? 0 : 1;
}
