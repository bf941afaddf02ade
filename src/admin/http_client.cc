#include "admin/http_client.h"

#include "admin/http_head.h"

namespace shoal::admin {

std::string http_request(const ApiEndpoint& endpoint, std::string_view json, std::uint64_t from) {
  const std::string query = from == 0 ? std::string() : "?from=" + std::to_string(from);
  std::string out = std::string(to_text(endpoint.method)) + " " + std::string(endpoint.path) + query +
                    " HTTP/1.1\r\nHost: shoal\r\nConnection: close\r\n";
  if (endpoint.method == Method::kPost) {
    out += "Content-Type: application/json\r\nContent-Length: " + std::to_string(json.size()) + "\r\n";
  }
  out += "\r\n";
  out += json;
  return out;
}

HttpResponseParser::State HttpResponseParser::on_bytes(Bytes bytes) {
  std::string_view text = as_text(bytes);
  if (state_ == State::kReading && !in_body_) {
    const std::size_t before = head_.size();
    head_ += text.substr(0, kHeadMax - head_.size());
    // The end may have begun in an earlier piece.
    const std::size_t end = head_.find(kHttpHeadEnd, before < 3 ? 0 : before - 3);
    if (end == std::string::npos) {
      if (head_.size() == kHeadMax) state_ = State::kFailed;
      return state_;
    }
    text.remove_prefix(end + kHttpHeadEnd.size() - before);
    take_head(std::string_view(head_).substr(0, end));
    in_body_ = true;
  }
  if (state_ != State::kReading) return state_;
  body_ += text.substr(0, body_wanted_ - body_.size());
  if (body_.size() == body_wanted_) state_ = State::kComplete;
  return state_;
}

void HttpResponseParser::take_head(std::string_view text) {
  const std::optional<HttpResponseHead> head = parse_http_response_head(text);
  if (!head || head->first.minor_version != 1 || !head->content_length || *head->content_length > kBodyMax) {
    state_ = State::kFailed;
    return;
  }
  status_ = head->first.status;
  body_wanted_ = static_cast<std::size_t>(*head->content_length);
}

}  // namespace shoal::admin
