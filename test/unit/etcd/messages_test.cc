#include "etcd/messages.h"

#include <vector>

#include "doctest/doctest.h"
#include "etcd/fields.h"

namespace shoal::etcd::messages_test {
namespace {

using namespace std::string_view_literals;

/// Builds a protobuf message field by field.
class Message {
 public:
  Message& number(std::uint32_t field, std::int64_t value) {
    FieldWriter(bytes_).number(field, value);
    return *this;
  }
  Message& text(std::uint32_t field, std::string_view value) {
    FieldWriter(bytes_).message(field, value);
    return *this;
  }
  Message& raw(std::string_view value) {
    bytes_ += value;
    return *this;
  }
  operator std::string_view() const { return bytes_; }  // NOLINT: implicit on purpose
  [[nodiscard]] Bytes bytes() const { return as_bytes(bytes_); }

 private:
  std::string bytes_;
};

Message header(std::int64_t revision) {
  return Message().raw("\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"sv).number(2, 7).number(3, revision).number(4, 2);
}

Message pair(std::string_view key, std::string_view value, std::int64_t lease = 0) {
  return Message().text(1, key).number(2, 5).number(3, 9).number(4, 1).text(5, value).number(6, lease);
}

Message watch_answer() {
  return Message()
      .text(1, header(12))
      .number(2, -1)
      .number(3, 1)
      .number(7, 1)
      .text(11, Message().text(2, pair("/a", "one")))
      .number(99, 1)
      .text(11, Message().number(1, 1).text(2, Message().text(1, "/b").number(3, 12)));
}

}  // namespace

TEST_CASE("requests are written as etcd reads them") {
  CHECK(encode(RangeRequest{.key = "a", .range_end = "b", .limit = 300, .revision = 5, .serializable = true}) ==
        "\x0a\x01"
        "a\x12\x01"
        "b\x18\xac\x02\x20\x05\x38\x01"sv);
  CHECK(encode(PutRequest{.key = "k", .value = "v", .lease = 1}) == "\x0a\x01k\x12\x01v\x18\x01"sv);
  CHECK(encode(LeaseGrantRequest{.ttl = 10, .id = 3}) == "\x08\x0a\x10\x03"sv);
  CHECK(encode(LeaseKeepAliveRequest{.id = 0x7000000000000001}) == "\x08\x81\x80\x80\x80\x80\x80\x80\x80\x70"sv);
  CHECK(encode(LeaseRevokeRequest{.id = 2}) == "\x08\x02"sv);
  CHECK(encode(AuthenticateRequest{.name = "u", .password = "p"}) == "\x0a\x01u\x12\x01p"sv);
  CHECK(encode(WatchCreateRequest{.key = "k", .start_revision = 3, .progress_notify = true, .fragment = true}) ==
        "\x0a\x09\x0a\x01k\x18\x03\x20\x01\x40\x01"sv);
  // The create request is a member of a protobuf `oneof`, so it must be encoded even when it is empty.
  CHECK(encode(WatchCreateRequest{}) == "\x0a\x00"sv);
}

TEST_CASE("a prefix ends where the next one begins") {
  CHECK(PrefixRange("/web/").range_end == "/web0");
  CHECK(PrefixRange("a\xff\xff").range_end == "b");
  CHECK(PrefixRange("\xff").range_end == "\0"sv);
  CHECK(PrefixRange("").key == "\0"sv);
  CHECK(PrefixRange("").range_end == "\0"sv);
}

TEST_CASE("a range is read without a copy") {
  const Message message =
      Message().text(1, header(42)).text(2, pair("/a", "one", 77)).text(2, pair("/b", "")).number(3, 1).number(4, 5);
  RangeResponse out;
  REQUIRE(decode(message.bytes(), out));
  CHECK(out.header.cluster_id == 0xffffffffffffffff);
  CHECK(out.header.member_id == 7);
  CHECK(out.header.revision == 42);
  CHECK(out.more);
  CHECK(out.count == 5);
  KeyValue kv;
  REQUIRE(out.kvs.next(kv));
  CHECK(kv.key == "/a");
  CHECK(kv.value == "one");
  CHECK(kv.lease == 77);
  CHECK(kv.mod_revision == 9);
  REQUIRE(out.kvs.next(kv));
  CHECK(kv.key == "/b");
  CHECK(kv.value.empty());
  CHECK(kv.lease == 0);
  CHECK_FALSE(out.kvs.next(kv));
  CHECK_FALSE(out.kvs.next(kv));
}

TEST_CASE("a watch's answer: a negative number, events, what we do not know") {
  const Message message = watch_answer();
  WatchResponse out;
  REQUIRE(decode(message.bytes(), out));
  CHECK(out.watch_id == -1);
  CHECK(out.created);
  CHECK_FALSE(out.canceled);
  CHECK(out.fragment);
  Event event;
  REQUIRE(out.events.next(event));
  CHECK_FALSE(event.removed);
  CHECK(event.kv.value == "one");
  REQUIRE(out.events.next(event));
  CHECK(event.removed);
  CHECK(event.kv.key == "/b");
  CHECK_FALSE(out.events.next(event));
}

TEST_CASE("the other answers") {
  LeaseGrantResponse grant;
  const Message granted = Message().text(1, header(1)).number(2, 5).number(3, 10).text(4, "no");
  REQUIRE(decode(granted.bytes(), grant));
  CHECK(grant.id == 5);
  CHECK(grant.ttl == 10);
  CHECK(grant.error == "no");
  LeaseKeepAliveResponse alive;
  REQUIRE(decode(Message().number(2, 5).bytes(), alive));
  CHECK(alive.id == 5);
  CHECK(alive.ttl == 0);
  AuthenticateResponse token;
  const Message authenticated = Message().text(1, header(1)).text(2, "t.1");
  REQUIRE(decode(authenticated.bytes(), token));
  CHECK(token.token == "t.1");
  PutResponse put;
  REQUIRE(decode(Message().text(1, header(3)).bytes(), put));
  CHECK(put.header.revision == 3);
}

TEST_CASE("a message that is cut anywhere within a field is refused, one cut between two fields is shorter") {
  const std::string whole(watch_answer());
  std::size_t accepted = 0;
  for (std::size_t size = 0; size < whole.size(); ++size) {
    // Copy the prefix into a buffer of exactly its size, so that a sanitizer catches any read past the end.
    const std::vector<char> cut(whole.begin(), whole.begin() + static_cast<std::ptrdiff_t>(size));
    WatchResponse out;
    accepted += decode(as_bytes({cut.data(), cut.size()}), out);
  }
  CHECK(accepted == 7);  // The message has 7 fields, and a cut just before any of them leaves a valid message.
}

TEST_CASE("fields that we do not know are skipped, whatever their kind") {
  const Message message = Message()
                              .raw("\xc1\x3e\x01\x02\x03\x04\x05\x06\x07\x08"sv)  // Field 1000 is a fixed64.
                              .raw("\xc5\x3e\x01\x02\x03\x04"sv)                  // Field 1000 is a fixed32.
                              .raw("\xc2\x3e\x02xy"sv)
                              .raw("\xc0\x3e\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"sv)
                              .number(3, 8);
  LeaseKeepAliveResponse out;
  REQUIRE(decode(message.bytes(), out));
  CHECK(out.ttl == 8);
}

TEST_CASE("damaged messages are refused") {
  const auto is_refused = [](std::string_view message) {
    LeaseKeepAliveResponse out;
    return !decode(as_bytes(message), out);
  };
  CHECK(is_refused("\x10\xff\xff\xff\xff\xff\xff\xff\xff\xff\x02"sv));      // The varint has 65 bits.
  CHECK(is_refused("\x10\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"sv));  // The varint has 11 bytes.
  CHECK(is_refused("\x00\x01"sv));                                          // Field number 0 is invalid.
  CHECK(is_refused("\x13"sv));                                              // Protobuf groups are not supported.
  CHECK(is_refused("\x17"sv));                                              // Wire type 7 does not exist.
  CHECK(is_refused("\x12\x01x"sv));                                         // The lease ID is a string, not a number.
  CHECK(is_refused("\x0a\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"sv));      // The field's length is 2^64 - 1.
  CHECK(is_refused("\x0a\x01\x18"sv));                                      // The nested header message is truncated.
}

}  // namespace shoal::etcd::messages_test
