#include "admin/ecs_metadata.h"

#include <algorithm>

#include "admin/http_client.h"
#include "base/json.h"

namespace shoal::admin {
namespace {

constexpr std::size_t kEcsValueMax = 64;

bool is_plain_value(std::string_view value) {
  return value.size() <= kEcsValueMax && std::all_of(value.begin(), value.end(), [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' ||
                  c == '-';
         });
}

}  // namespace

Result<EcsRequest> ecs_task_request(std::string_view url) {
  constexpr std::string_view kScheme = "http://";
  const Error wrong{0, "it is not http://ADDRESS[:PORT]/PATH with an IP address"};
  if (!url.starts_with(kScheme) || url.size() > 1024) return wrong;
  url.remove_prefix(kScheme.size());
  if (!std::all_of(url.begin(), url.end(), [](char c) { return c > ' ' && c <= '~' && c != '?' && c != '#'; })) {
    return wrong;
  }
  const std::string host(url.substr(0, url.find('/')));
  std::string_view path = url.substr(host.size());
  if (path.ends_with('/')) path.remove_suffix(1);
  auto server = Endpoint::parse(host);
  if (!server) server = Endpoint::parse(host + ":80");
  if (!server || server->port == 0) return wrong;
  return EcsRequest{*server,
                    "GET " + std::string(path) + "/task HTTP/1.1\r\nHost: " + host + "\r\nConnection: close\r\n\r\n"};
}

Result<EcsTask> read_ecs_task(std::string_view answer) {
  // A response without a length counts as ended here, because the end of its JSON shows whether it is whole.
  const auto read = read_http_response(answer, {.has_ended = true, .bytes_max = kEcsAnswerMax});
  if (!read.ok()) return read.error();
  const HttpResponse response = read.value().value_or(HttpResponse());
  if (response.status != 200) return Error{0, "the response has status " + std::to_string(response.status)};
  EcsTask task;
  std::string arn;
  JsonReader reader(response.body);
  const bool is_whole = reader.object([&](std::string_view key) {
    std::string* const field = key == "AvailabilityZone" ? &task.zone
                               : key == "Revision"       ? &task.revision
                               : key == "TaskARN"        ? &arn
                                                         : nullptr;
    if (field == nullptr) return static_cast<void>(reader.skip());
    bool is_text = false;
    if (reader.scalar(*field, is_text) && !is_text && *field == "null") field->clear();
  });
  if (!is_whole) return Error{0, "the response is not a JSON object, or is incomplete"};
  if (!is_plain_value(task.zone) || !is_plain_value(task.revision)) {
    return Error{0, "AvailabilityZone or Revision is not a word of up to 64 letters, digits, '.', '_' and '-'"};
  }
  // The id only informs people, so an odd one must not cost the task its zone and version.
  if (const std::string id = arn.substr(arn.rfind('/') + 1); is_plain_value(id)) task.id = id;
  return task;
}

}  // namespace shoal::admin
