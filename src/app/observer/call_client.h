// CallClient sends the requests of a command with a token to a proxy, which carries them out
// (app/control/call_server.h). If that proxy does not answer, the client starts again with another one.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "admin/api_dispatcher.h"
#include "announce/report_codec.h"
#include "announce/trust_codec.h"
#include "app/control/query_client.h"
#include "app/gossip/gossip_driver.h"

namespace shoal::app {

class CallClient {
 public:
  /// Takes over the endpoints of `api` that are about the cluster. All arguments must outlive this object.
  CallClient(reactor::Loop& loop, GossipDriver& gossip, admin::ApiDispatcher& api);

  /// Returns false if the response does not belong to a call.
  [[nodiscard]] bool on_response(std::uint64_t token, std::string_view from, Bytes payload) {
    return queries_.on_response(token, from, payload);
  }

 private:
  struct Call {
    announce::CallRequest request;
    admin::ApiReply reply;
    Instant deadline;
    std::string proxy{};  // This is empty while the call waits for its next attempt.
    announce::ReportAssembly parts{};
    std::uint32_t attempt = 0;
  };

  void begin(const admin::ApiEndpoint& endpoint, std::string_view body, admin::ApiReply reply);
  [[nodiscard]] std::string choose_proxy() const;
  void ask_for_parts(Call& call);
  void ask_for_part(Call& call, std::uint32_t offset);
  void on_part(Call& call, std::uint32_t offset, std::optional<Bytes> payload);
  void start_again(Call& call);
  void advance();

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  QueryClient queries_;
  std::map<std::uint64_t, Call> calls_;  // The key is the call's id.
  std::string last_silent_;              // This proxy was the last to fail a call.
  reactor::Timer timer_;
};

}  // namespace shoal::app
