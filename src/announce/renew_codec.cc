#include "announce/renew_codec.h"

#include "announce/message_io.h"
#include "shoal.pb.h"

namespace shoal::announce {

Bytes encode(const RenewQuery& message, MutableBytes memory) {
  const shoal_v1_RenewRequest raw{shoal_v1_Wish_WISH_RENEW, message.action, message.id, message.offset};
  return write_message(memory, shoal_v1_RenewRequest_fields, &raw);
}

std::optional<RenewQuery> decode_renew_query(Bytes payload) {
  shoal_v1_RenewRequest raw{};
  if (!read_message(payload, shoal_v1_RenewRequest_fields, &raw)) return std::nullopt;
  if (raw.wish != static_cast<std::uint32_t>(shoal_v1_Wish_WISH_RENEW)) return std::nullopt;
  return RenewQuery{raw.action, raw.id, raw.offset};
}

}  // namespace shoal::announce
