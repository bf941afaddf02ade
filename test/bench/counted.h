// counted(f) marks the code whose instructions test/bench/instructions counts. It calls f through shoal_counted, and
// callgrind counts only while that function runs.
#pragma once

extern "C" void shoal_counted(void (*call)(const void*), const void* with);

namespace shoal::bench {

template <typename F>
void counted(const F& f) {
  shoal_counted([](const void* it) { (*static_cast<const F*>(it))(); }, &f);
}

}  // namespace shoal::bench
