#include "admin/api_error.h"

#include <array>
#include <utility>

#include "base/json.h"

namespace shoal::admin {
namespace {

constexpr auto kErrorCodes = std::to_array<std::pair<ErrorKind, std::string_view>>({
    {ErrorKind::kInvalid, "invalid"},
    {ErrorKind::kDenied, "denied"},
    {ErrorKind::kNotFound, "not_found"},
    {ErrorKind::kRefused, "refused"},
    {ErrorKind::kTooOld, "unsupported"},
    {ErrorKind::kBusy, "busy"},
    {ErrorKind::kStopping, "stopping"},
    {ErrorKind::kTimedOut, "timed_out"},
    {ErrorKind::kMemberFailed, "member_failed"},
});

ErrorKind kind_of_status(int status) {
  switch (status) {
    case 403: return ErrorKind::kDenied;
    case 404: return ErrorKind::kNotFound;
    case 409: return ErrorKind::kRefused;
    case 503: return ErrorKind::kBusy;
    case 504: return ErrorKind::kTimedOut;
    default: return status >= 400 ? ErrorKind::kInvalid : ErrorKind::kOther;
  }
}

}  // namespace

std::string_view code_of(ErrorKind kind) {
  for (const auto& [known, code] : kErrorCodes) {
    if (known == kind) return code;
  }
  return "other";
}

ErrorKind kind_of_code(std::string_view code) {
  for (const auto& [kind, known] : kErrorCodes) {
    if (known == code) return kind;
  }
  return ErrorKind::kOther;
}

std::string error_json(int status, std::string_view message, ErrorKind kind) {
  std::string out;
  JsonWriter json(out);
  json.begin_object();
  json.text("error", message);
  json.text("code", code_of(kind == ErrorKind::kOther ? kind_of_status(status) : kind));
  json.end_object();
  return out;
}

Error error_from_json(int status, std::string_view body) {
  JsonReader json(body);
  Error error{status, {}};
  std::string code;
  json.object([&](std::string_view key) {
    if (key == "error") {
      json.text(error.message);
    } else if (key == "code") {
      json.text(code);
    } else {
      json.skip();
    }
  });
  if (!json.at_end()) return {status, {}, kind_of_status(status)};
  // A 404 about a member or a token has a code. Without one, it is the path that is unknown.
  error.kind = code.empty() && status == 404 ? ErrorKind::kTooOld : kind_of_code(code);
  if (error.kind == ErrorKind::kOther) error.kind = kind_of_status(status);
  return error;
}

}  // namespace shoal::admin
