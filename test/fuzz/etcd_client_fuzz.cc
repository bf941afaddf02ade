// Fuzzes the etcd client. The server sends arbitrary bytes in chunks, while calls start, calls are cancelled and time
// passes. Each call that is not cancelled must end exactly once, and the output buffer must stay bounded. The client
// must not spin on an expired deadline. After the input ends, every call except a watch must finish or time out.
#include <algorithm>
#include <map>
#include <string>

#include "base/check.h"
#include "etcd/client.h"
#include "input.h"
#include "target.h"

namespace {

using namespace shoal;
using namespace shoal::etcd;

class Stage final : public CallHandler {
 public:
  explicit Stage(bool has_user) : client_(options(has_user), Rng(1), now_) {}

  void run(fuzz::Input& input) {
    while (!input.empty()) {
      act(input);
      follow();
    }
    for (int turns = 0; turns < 40 && client_.next_deadline() != kNever; ++turns) {
      now_ = std::max(now_, client_.next_deadline());
      client_.on_deadline(now_);
      follow();
    }
    for (const auto& [id, method] : open_) SHOAL_ASSERT(is_stream(method));
    client_.leave_endpoint(now_, "it is over");
    client_.on_deadline(now_);
    SHOAL_ASSERT(open_.empty());  // The client must have reported the end of every call.
  }

 private:
  static constexpr Method kMethods[] = {Method::kWatch, Method::kLeaseGrant, Method::kPut, Method::kLeaseKeepAlive,
                                        Method::kRange};
  static bool is_stream(Method method) { return method == Method::kWatch; }
  static Client::Options options(bool has_user) {
    Client::Options out{.endpoints = {"a:1", "b:2"}, .user = has_user ? "user" : ""};
    out.message_bytes_max = 4096;
    out.calls_max = 8;
    return out;
  }

  void on_message(Instant, CallId call, Bytes message) override {
    SHOAL_ASSERT(open_.count(call) == 1 && message.size() <= 4096);
    const std::string copy = fuzz::copy_of(message);
    if (copy.size() % 7 == 3) cancel(call);
    if (copy.size() % 7 == 4) client_.leave_endpoint(now_, "a message of this length");
    SHOAL_ASSERT(as_text(message) == copy);
  }
  void on_end(Instant, CallId call, const CallEnd&) override { SHOAL_ASSERT(open_.erase(call) == 1); }

  void cancel(CallId call) {
    client_.cancel(call);
    open_.erase(call);
  }

  void act(fuzz::Input& input) {
    const std::uint8_t what = input.u8();
    if (what < 5) {
      const CallId id = client_.start(now_, kMethods[what], input.short_bytes(), *this);
      if (id != 0) open_[id] = kMethods[what];
    } else if (what == 6) {
      cancel(input.u8());
    } else if (what == 7) {
      now_ += Duration(1ms) * input.u16();
      client_.on_deadline(now_);
    } else if (what == 8 && connected_) {
      connected_ = false;
      client_.on_closed(now_, input.short_text());
    } else if (what >= 16 && connected_) {
      const std::string bytes = fuzz::copy_of(input.bytes());
      const std::size_t most = what % 2 == 0 ? 1 : bytes.size();
      for (std::size_t at = 0; at < bytes.size() && connected_; at += most) {
        client_.on_bytes(now_, as_bytes(bytes).subspan(at, std::min(most, bytes.size() - at)));
        follow();
      }
    }
  }

  void follow() {
    for (int turns = 0;; ++turns) {
      SHOAL_ASSERT(turns < 30);
      const Client::Step step = client_.next_step(now_);
      if (step == Client::Step::kClose) {
        SHOAL_ASSERT(connected_);
        connected_ = false;
      } else if (step == Client::Step::kConnect) {
        SHOAL_ASSERT(!connected_);
        connected_ = true;
        client_.on_connected(now_);
      } else if (client_.next_deadline() <= now_) {
        client_.on_deadline(now_);
      } else {
        break;
      }
    }
    for (std::size_t size = 0; (size = client_.output().size()) > 0;) {
      SHOAL_ASSERT(connected_ && size < 100'000);
      client_.sent(size);
    }
  }

  Instant now_ = Instant(1h);
  Client client_;
  std::map<CallId, Method> open_;
  bool connected_ = false;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  fuzz::Input input(data, size);
  Stage stage(input.flag());
  stage.run(input);
  return 0;
}
