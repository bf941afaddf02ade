// One value at a time: text to a typed value. Each function gives what is wrong in words that say what to write
// instead, empty when all is well.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.h"
#include "base/time.h"
#include "config/config.h"
#include "config/duration.h"

namespace shoal::config {

[[nodiscard]] std::string read_integer(std::string_view text, std::int64_t least, std::int64_t most, std::int64_t& out);
[[nodiscard]] std::string read_seed(std::string_view text, Seed& out);
[[nodiscard]] std::string read_host_and_port(std::string_view text, Seed& out, std::uint16_t default_port);
/// "http://etcd1:2379", "https://etcd1", "etcd1:2379".
[[nodiscard]] std::string read_etcd_endpoint(std::string_view text, EtcdEndpoint& out);
[[nodiscard]] std::string check_etcd_prefix(std::string_view text);
[[nodiscard]] std::string check_etcd_user(std::string_view text);
[[nodiscard]] std::string read_bind(std::string_view text, Bind& out);
[[nodiscard]] std::string read_advertise(std::string_view text, Advertise& out);
[[nodiscard]] std::string read_cidr(std::string_view text, Cidr& out);
/// Returns true for "3000" and ":3000".
[[nodiscard]] bool is_bare_port(std::string_view text);
/// Reads a port, which may be 0, with or without a literal address. Without one the address is 0.0.0.0.
[[nodiscard]] std::string read_listen(std::string_view text, Endpoint& out);
[[nodiscard]] std::string read_tag(std::string_view text, Tag& out);
/// Of any member's tag, shoal's own among them.
[[nodiscard]] std::string read_tag_name_and_value(std::string_view name, std::string_view value, Tag& out);
/// "SIGQUIT", "quit" or "3".
[[nodiscard]] std::string read_signal(std::string_view text, int& out);
/// "auto", "notify", "http:/path", "tcp" or "delay:1s"; the path and the delay go into their own fields.
[[nodiscard]] std::string read_ready(std::string_view text, Worker& out);
/// "off", "http:/path", "tcp" or "queue".
[[nodiscard]] std::string read_health(std::string_view text, Worker& out);
[[nodiscard]] std::string check_argv(const std::vector<std::string>& words);
/// The same for a command with placeholders.
[[nodiscard]] std::string check_command(const std::vector<std::string>& words);
/// Base64 of 16, 24 or 32 bytes, with what files and stores put around it. What is wrong never shows the text.
[[nodiscard]] std::string read_key(std::string_view text, std::vector<std::uint8_t>& out);
/// A directory; empty for "off" and for an empty text.
[[nodiscard]] std::string read_snapshot_dir(std::string_view text, std::string& out);
/// A literal address, with a port or without (then serf's), or "off".
[[nodiscard]] std::string read_rpc_bind(std::string_view text, std::optional<Endpoint>& out);
/// A port, then on loopback; a literal address, with a port or without (then 7980); or "off".
[[nodiscard]] std::string read_http_bind(std::string_view text, std::optional<Endpoint>& out);
[[nodiscard]] std::string check_auth_key(std::string_view text);
/// A path, "@name" or "off".
[[nodiscard]] std::string read_control_socket(std::string_view text, Control& out);

[[nodiscard]] std::string check_node_name(std::string_view text);
/// The name of a backend, as HAProxy and the announce messages allow it.
[[nodiscard]] std::string check_pool_name(std::string_view text);
/// The Go prototype's word for no backend, too.
[[nodiscard]] std::string read_task_pool(std::string_view text, std::string& out);
/// A name of HAProxy's servers with `*` for any characters.
[[nodiscard]] std::string read_server_pattern(std::string_view text, std::string& out);
[[nodiscard]] std::string check_server_prefix(std::string_view text);
[[nodiscard]] std::string check_socket_path(std::string_view text);
[[nodiscard]] std::string check_file_path(std::string_view text);
/// memberlist's label: at most 255 bytes, one byte of the packet holds its length.
[[nodiscard]] std::string check_label(std::string_view text);

}  // namespace shoal::config
