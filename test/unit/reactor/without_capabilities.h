// WithoutCapabilities drops the thread's effective Linux capabilities for the lifetime of the object, so that a test
// behaves the same for root and for other users.
#pragma once

#include <doctest/doctest.h>
#include <linux/capability.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>

namespace shoal::reactor {

class WithoutCapabilities {
 public:
  WithoutCapabilities() {
    REQUIRE(::syscall(SYS_capget, &header_, before_.data()) == 0);
    auto none = before_;
    for (auto& part : none) part.effective = 0;
    REQUIRE(::syscall(SYS_capset, &header_, none.data()) == 0);
  }
  WithoutCapabilities(const WithoutCapabilities&) = delete;
  WithoutCapabilities& operator=(const WithoutCapabilities&) = delete;
  ~WithoutCapabilities() { ::syscall(SYS_capset, &header_, before_.data()); }

 private:
  __user_cap_header_struct header_{_LINUX_CAPABILITY_VERSION_3, 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> before_{};
};

}  // namespace shoal::reactor
