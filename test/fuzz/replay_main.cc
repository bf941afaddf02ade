// Feeds files, or all files of a directory, to a fuzz target once each: the seeds as a plain regression test, or one
// input that a fuzzer has found. Of a directory also damaged copies, the same ones in every run and with any compiler.
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <random>
#include <set>
#include <vector>

#include "target.h"

namespace {

using Input = std::vector<std::uint8_t>;

constexpr int kDamagedCopies = 300;  // Of each directory.

Input read_input(const std::filesystem::path& path) {
  std::FILE* file = std::fopen(path.c_str(), "rb");
  if (file == nullptr) {
    std::fprintf(stderr, "cannot read %s\n", path.c_str());
    std::exit(1);
  }
  Input bytes;
  std::uint8_t block[4096];
  for (std::size_t n = 0; (n = std::fread(block, 1, sizeof block, file)) > 0;) {
    bytes.insert(bytes.end(), block, block + n);
  }
  std::fclose(file);
  return bytes;
}

Input damaged(Input bytes, std::mt19937& rng) {
  for (auto changes = 1 + rng() % 4; changes > 0 && !bytes.empty(); --changes) {
    const std::uint8_t own_byte = bytes[rng() % bytes.size()];
    const auto at = bytes.begin() + static_cast<std::ptrdiff_t>(rng() % bytes.size());
    switch (rng() % 5) {
      case 0: *at = static_cast<std::uint8_t>(rng()); break;
      case 1: *at = own_byte; break;
      case 2: bytes.insert(at, own_byte); break;
      case 3: bytes.erase(at); break;
      default: bytes.erase(at, bytes.end());
    }
  }
  return bytes;
}

void replay(const Input& bytes) {
  // Of the exact size, so that ASan sees a read beyond the end.
  const auto input = std::make_unique<std::uint8_t[]>(bytes.size());
  std::copy(bytes.begin(), bytes.end(), input.get());
  if (LLVMFuzzerTestOneInput(input.get(), bytes.size()) != 0) std::exit(1);
}

std::size_t replay_directory(const std::filesystem::path& directory) {
  std::error_code error;
  std::set<std::filesystem::path> sorted;
  for (const auto& entry : std::filesystem::directory_iterator(directory, error)) sorted.insert(entry.path());
  std::vector<Input> inputs;
  for (const std::filesystem::path& path : sorted) replay(inputs.emplace_back(read_input(path)));
  std::mt19937 rng(1);
  for (int i = 0; i < kDamagedCopies && !inputs.empty(); ++i) replay(damaged(inputs[rng() % inputs.size()], rng));
  return inputs.size();
}

}  // namespace

int main(int argc, char** argv) {
  std::size_t inputs = 0;
  for (int i = 1; i < argc; ++i) {
    std::error_code error;
    const bool is_directory = std::filesystem::is_directory(argv[i], error);
    if (!is_directory) replay(read_input(argv[i]));
    inputs += is_directory ? replay_directory(argv[i]) : 1;
  }
  std::printf("%zu inputs replayed\n", inputs);
  return inputs > 0 ? 0 : 1;
}
