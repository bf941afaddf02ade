#include "announce/route_codec.h"

#include "announce/message_io.h"
#include "shoal.pb.h"

namespace shoal::announce {

static_assert(shoal_v1_RoutesResponse_size <= kPayloadBytesMax);
static_assert(sizeof(shoal_v1_RoutesResponse{}.entries) == route::Page::kSizeMax + 1);
static_assert(sizeof(shoal_v1_AnnouncedRoutes{}.routes) == route::kAnnouncedSizeMax + 1);
static_assert(sizeof(shoal_v1_AnnouncedRoutes{}.protected_routes) == route::kAnnouncedSizeMax + 1);
static_assert(sizeof(shoal_v1_AnnouncedRoutes{}.options) == route::kAnnouncedSizeMax + 1);

Bytes encode(const route::PageRequest& message, MutableBytes memory) {
  const shoal_v1_RoutesRequest raw{message.table, message.after, message.has_news};
  return write_message(memory, shoal_v1_RoutesRequest_fields, &raw);
}

Bytes encode(const route::Page& message, MutableBytes memory) {
  shoal_v1_RoutesResponse raw{message.table, message.last, message.has_more, {}};
  message.entries.copy(raw.entries, sizeof raw.entries - 1);
  return write_message(memory, shoal_v1_RoutesResponse_fields, &raw);
}

Bytes with_routes(Bytes announcement, const route::Declaration& routes, MutableBytes memory, bool is_on_trial) {
  SHOAL_ASSERT(routes.announced_size() <= route::kAnnouncedSizeMax);
  shoal_v1_AnnouncedRoutes raw{{}, routes.options.strips_prefix(), {}, {}, is_on_trial};
  routes.routes.copy(routes.is_protected() ? raw.protected_routes : raw.routes, route::kAnnouncedSizeMax);
  routes.options.pairs().copy(raw.options, sizeof raw.options - 1);
  return append_message(announcement, memory, shoal_v1_AnnouncedRoutes_fields, &raw);
}

std::optional<route::PageRequest> decode_routes_request(Bytes payload) {
  shoal_v1_RoutesRequest raw{};
  if (!read_message(payload, shoal_v1_RoutesRequest_fields, &raw)) return std::nullopt;
  return route::PageRequest{raw.table, raw.after, raw.has_news};
}

std::optional<route::Page> decode_routes_page(Bytes payload) {
  shoal_v1_RoutesResponse raw{};
  if (!read_message(payload, shoal_v1_RoutesResponse_fields, &raw)) return std::nullopt;
  return route::Page{raw.table, raw.last, raw.more, raw.entries};
}

std::optional<route::Declaration> decode_announced_routes(Bytes announcement) {
  shoal_v1_AnnouncedRoutes raw{};
  if (!read_message(announcement, shoal_v1_AnnouncedRoutes_fields, &raw)) return std::nullopt;
  route::Declaration declaration{raw.protected_routes[0] != '\0' ? raw.protected_routes : raw.routes,
                                 route::Options(raw.strip_prefix, raw.options)};
  if (declaration.empty()) return std::nullopt;
  return declaration;
}

bool has_routes_on_trial(Bytes announcement) {
  shoal_v1_AnnouncedRoutes raw{};
  return read_message(announcement, shoal_v1_AnnouncedRoutes_fields, &raw) && raw.on_trial;
}

}  // namespace shoal::announce
