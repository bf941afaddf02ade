#include "certificates/acme/lego_output.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>

#include "base/safe_text.h"
#include "base/utc.h"
#include "base/words.h"
#include "certificates/acme/retry_after.h"

namespace shoal::certificates {
namespace {

constexpr std::size_t kErrorSizeMax = 400;
constexpr std::string_view kProblemPrefix = "urn:ietf:params:acme:error:";
constexpr std::string_view kRetryWarning = "retry: acme: error: ";
// lego puts this before the errors that arise once the authority has accepted the order.
constexpr std::string_view kChallengeMark = "domains had a problem:";

/// A Sign is a piece of lego's error message that points to a cause. In a list of signs, the first match counts.
struct Sign {
  std::string_view words;
  Cause cause;
};

// These signs apply if the message has kChallengeMark. The same words mean something else without it. For example,
// "connection refused" then concerns the authority, and not the proxy.
constexpr auto kChallengeSigns = std::to_array<Sign>({
    {"for HTTP challenge", Cause::kStorage},
    {"error presenting token", Cause::kDnsProvider},
    {"time limit exceeded", Cause::kDnsPropagation},
    {"error:rateLimited", Cause::kRateLimit},
    {"error:serverInternal", Cause::kServerError},
    {"error:caa", Cause::kCaa},
    {"TXT", Cause::kWrongRecord},
    {"DNS challenge", Cause::kWrongRecord},
    {"error:dns", Cause::kNameUnknown},
    {"could not resolve", Cause::kNameUnknown},
    {"error:connection", Cause::kNoConnection},
    {"error:unauthorized", Cause::kWrongAnswer},
    {"error:incorrectResponse", Cause::kWrongAnswer},
    {"error:tls", Cause::kWrongAnswer},
    {kProblemPrefix, Cause::kOther},
    {"dial tcp", Cause::kUnreachable},
});

constexpr auto kOtherSigns = std::to_array<Sign>({
    {"flag provided but not defined", Cause::kLego},
    {"error:rateLimited", Cause::kRateLimit},
    {"error: 429", Cause::kRateLimit},
    {"error:serverInternal", Cause::kServerError},
    {"xternal Account Binding", Cause::kBinding},
    {"xternal account binding", Cause::kBinding},
    {"error:externalAccountRequired", Cause::kBinding},
    {"error:invalidContact", Cause::kContact},
    {"error:unsupportedContact", Cause::kContact},
    {"error:rejectedIdentifier", Cause::kNameRejected},
    {"error:unsupportedIdentifier", Cause::kNameRejected},
    {"error:caa", Cause::kCaa},
    {"error:accountDoesNotExist", Cause::kAccount},
    {"error:unauthorized", Cause::kAccount},
    {"JWS verification error", Cause::kAccount},
    {"parse file for account", Cause::kAccount},
    {"set up account", Cause::kAccount},
    {"private key", Cause::kAccount},
    {"PrivateKey", Cause::kAccount},
    {"unrecognized DNS provider", Cause::kDnsUnknown},
    {"DNS challenge provider", Cause::kDnsSetup},
    {"credentials", Cause::kDnsSetup},
    {"x509:", Cause::kServerUntrusted},
    {"LEGO_CA_CERTIFICATES", Cause::kServerUntrusted},
    {"certificates pool", Cause::kServerUntrusted},
    {"HTTP status 5", Cause::kServerError},
    {"error: 50", Cause::kServerError},
    {": 500 ::", Cause::kServerError},
    {": 502 ::", Cause::kServerError},
    {": 503 ::", Cause::kServerError},
    {": 504 ::", Cause::kServerError},
    {"dial tcp", Cause::kUnreachable},
    {"read tcp", Cause::kUnreachable},
    {"Client.Timeout", Cause::kUnreachable},
    {"net/http:", Cause::kUnreachable},
    {": EOF", Cause::kUnreachable},
    {"get directory", Cause::kNoDirectory},
    {"directory missing", Cause::kNoDirectory},
    {"no space left", Cause::kStorage},
    {"permission denied", Cause::kStorage},
    {"read-only file system", Cause::kStorage},
});

bool says(std::string_view text, std::string_view words) { return text.find(words) != std::string_view::npos; }

/// Returns the text after the last occurrence of `mark`, or all of `text` if there is none.
std::string_view after_last(std::string_view text, std::string_view mark) {
  const std::size_t at = text.rfind(mark);
  return at == std::string_view::npos ? text : text.substr(at + mark.size());
}

/// Returns the content of the string that `text` begins with, which Go has quoted. The opening quote is already gone.
std::string unquoted(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size() && text[i] != '"'; ++i) {
    const bool is_escape = text[i] == '\\' && i + 1 < text.size();
    i += is_escape ? 1 : 0;
    out += is_escape && (text[i] == 'n' || text[i] == 't') ? ' ' : text[i];
  }
  return out;
}

/// Returns true for the line that lego logs before each request, which says nothing about a failure.
bool announces_request(std::string_view line) {
  return says(line, " msg=\"performing request\"") || (says(line, " [DEBUG] ") && !says(line, "retrying"));
}

/// Returns lego's last log entry, without its timestamp. In version 4 an entry can span several lines.
std::string last_entry(std::string_view output) {
  constexpr std::string_view kTimestamp = "2026/01/02 03:04:05 ";
  std::string entry;
  while (!output.empty()) {
    const std::string_view line = take_until(output, '\n');
    if (announces_request(line)) continue;
    if (line.starts_with("time=")) {
      entry = unquoted(after_last(line, says(line, " error=\"") ? " error=\"" : " msg=\""));
    } else if (line.size() > kTimestamp.size() && line[4] == '/' && line[13] == ':' && line[19] == ' ') {
      entry = line.substr(kTimestamp.size());
    } else if (line.starts_with("panic: ")) {
      entry = line;
    } else {
      entry.append("\n").append(line);
    }
  }
  return entry;
}

/// Returns the text of lego's last error. Sometimes only an earlier warning has the authority's own words.
std::string error_in(std::string_view output) {
  std::string entry = last_entry(output);
  const std::size_t warning = output.rfind(kRetryWarning);
  const bool lacks_words = entry.empty() || says(entry, "Registration is nil") || says(entry, "retrying");
  if (!lacks_words || warning == std::string_view::npos) return entry;
  std::string_view line = output.substr(warning);
  return std::string(take_until(line, '\n'));
}

Cause cause_of(std::string_view error) {
  const std::span<const Sign> signs =
      says(error, kChallengeMark) ? std::span<const Sign>(kChallengeSigns) : std::span<const Sign>(kOtherSigns);
  const auto found = std::find_if(signs.begin(), signs.end(), [&](const Sign& one) { return says(error, one.words); });
  return found == signs.end() ? Cause::kOther : found->cause;
}

/// Shortens an error to one line. lego wraps the cause in several layers, so it stands at the end.
std::string gist_of(std::string_view error) {
  error = error.substr(0, error.find("\n\ngoroutine "));
  if (const std::size_t problem = error.find(kProblemPrefix); problem != std::string_view::npos) {
    error.remove_prefix(problem + kProblemPrefix.size());
  } else {
    for (const std::string_view wrapper : {kChallengeMark, std::string_view("attempt(s): ")}) {
      error = after_last(error, wrapper);
    }
  }
  std::string out;
  for (std::string_view word; !(word = take_word(error)).empty();) {
    out.append(out.empty() || word == "::" ? "" : " ").append(word == "::" ? ":" : word);
  }
  // lego 5 puts square brackets around the errors of a challenge.
  if (out.ends_with(']') && std::count(out.begin(), out.end(), ']') > std::count(out.begin(), out.end(), '[')) {
    out.pop_back();
  }
  constexpr std::size_t kHalf = (kErrorSizeMax - 3) / 2;
  if (out.size() > kErrorSizeMax) out = out.substr(0, kHalf) + "..." + out.substr(out.size() - kHalf);
  return plain_text(out);
}

/// Returns the failure of a lego that sleeps because the authority has asked it to.
OrderFailure failure_during(const RequestedWait& wait, std::string_view output) {
  if (is_waiting_out_rate_limit(output)) return {Cause::kRateLimit, gist_of(error_in(output))};
  return {wait.is_rate_limit ? Cause::kRateLimit : Cause::kServerError,
          std::string("the authority has answered ") + (wait.is_rate_limit ? "429" : "503") + ", and asks to wait " +
              std::to_string(to_ms(wait.time) / 1000) + " s"};
}

/// Returns the time in Let's Encrypt's words "retry after 2027-01-05 10:11:12 UTC", or 0.
std::int64_t retry_time_in(std::string_view error) {
  constexpr std::string_view kMark = "retry after ";
  if (!says(error, kMark)) return 0;
  std::string_view text = after_last(error, kMark);
  std::array<std::uint16_t, 6> parts{};
  for (std::uint16_t& part : parts) {
    const std::string_view digits = take_word(text, "-: TZ");
    if (std::from_chars(digits.data(), digits.data() + digits.size(), part).ec != std::errc()) return 0;
  }
  return unix_seconds_of(parts[0], parts[1], parts[2], parts[3], parts[4], parts[5]).value_or(0) * 1000;
}

}  // namespace

bool has_placed_order(std::string_view output) {
  // lego logs the order's authorizations as soon as it has them.
  return says(output, "AuthURL") || says(output, "msg=Authorization") || says(output, kChallengeMark);
}

OrderOutcome read_lego_output(std::string_view output, LegoEnd end) {
  OrderOutcome out;
  out.advice = says(output, "indicates that renewal is needed")       ? Advice::kRenew
               : says(output, "indicates that renewal is not needed") ? Advice::kWait
                                                                      : Advice::kNone;
  out.has_ordered = has_placed_order(output);
  if (end == LegoEnd::kSuccess) return out;
  if (const std::optional<RequestedWait> wait = requested_wait_in(output)) {
    out.failure = failure_during(*wait, output);
    out.retry_after = wait->time;
    if (is_waiting_out_rate_limit(output)) out.retry_at_ms = retry_time_in(error_in(output));
    return out;
  }
  // lego 4.35 and later keep retrying a request that gets no answer, or the status 503.
  if (end == LegoEnd::kTimeout && !out.has_ordered) {
    out.failure = {Cause::kUnreachable, "the authority has not answered lego for minutes"};
    return out;
  }
  const std::string error = error_in(output);
  out.failure = {cause_of(error), gist_of(error)};
  if (out.failure.text.empty()) out.failure.text = "lego has failed without a message";
  if (end == LegoEnd::kTimeout) out.failure.text.insert(0, "lego has not finished in time; its last message was: ");
  // lego has the same words for a DNS record that does not appear, and for a certificate that takes too long.
  if (out.failure.cause == Cause::kDnsPropagation && says(output, "Validations succeeded")) {
    out.failure.cause = Cause::kServerError;
  }
  if (out.failure.cause == Cause::kRateLimit) out.retry_at_ms = retry_time_in(error);
  out.has_ordered = out.has_ordered || out.failure.cause == Cause::kOther;
  return out;
}

bool is_waiting_out_rate_limit(std::string_view output) {
  if (sleeps_after_post(output, "429")) return true;
  if (!says(output, kRetryWarning)) return false;
  std::string_view rest = after_last(output, kRetryWarning);
  const std::string_view warning = take_until(rest, '\n');
  // If lego logs its HTTP requests, it also says for how long it will sleep.
  const std::string_view next = take_until(rest, '\n');
  const bool is_last = rest.empty() && (next.empty() || says(next, "retrying"));
  return is_last && warning.starts_with("429");
}

std::string without_secrets(std::string output, std::span<const std::string> secrets) {
  constexpr std::string_view kMask = "(secret)";
  for (const std::string& secret : secrets) {
    for (std::size_t at = 0; !secret.empty() && (at = output.find(secret, at)) != std::string::npos;) {
      output.replace(at, secret.size(), kMask);
      at += kMask.size();
    }
  }
  return output;
}

}  // namespace shoal::certificates
