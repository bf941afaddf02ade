// Defines the long-running commands `shoal task`, `shoal proxy` and `shoal sidecar`, which are called roles. `shoal -c
// FILE` runs the role that the settings file names.
#pragma once

#include <array>
#include <string_view>

#include "app/command_context.h"
#include "app/role_start.h"
#include "cli/command.h"

namespace shoal::app::role_command {

inline constexpr std::string_view kTaskHelp =
    "Usage: shoal task [flags] -- WORKER ARGS...\n"
    "       shoal task [flags] --attach [ADDRESS:]PORT\n\n"
    "Runs your server, the worker. HAProxy sends it requests from when it is ready until it stops.\n\n"
    "Examples:\n"
    "  shoal task --local --route app.localhost -- npm start\n"
    "  shoal task --local --route app.localhost --attach 3000\n"
    "  shoal task --join 10.0.0.10 --backend web --tag version=2 -- ./server --port {port}\n\n"
    "Flags:\n"
    "  --route HOST[/PATH]       Get these requests from shoal proxy. Repeatable.\n"
    "  --backend BACKEND         Join this backend of HAProxy. A route names one by itself.\n"
    "  --local                   The proxy runs on this machine, also with --local.\n"
    "  --join HOST[:PORT]        The proxy or sidecar runs there. Set SHOAL_GOSSIP_KEY to its key.\n"
    "  --attach PORT             Add a server that something else starts.\n"
    "  --tag NAME=VALUE          Label the task, for example with its version. Repeatable.\n"
    "  --ready http:/PATH        Send no requests until this path answers.\n"
    "  --health http:/PATH       Send no requests while this path fails.\n"
    "  --restart on-failure      Start the worker again after a crash, instead of exiting.\n"
    "  --worker-dir PATH         Run the worker in this directory.\n"
    "  --worker-env NAME=VALUE   Give the worker this variable. Repeatable.\n"
    "  -c, --config FILE         Read settings from FILE (TOML).\n\n";

inline constexpr std::string_view kTaskDetails =
    "The worker's command:\n"
    "  The worker may listen on $PORT, open one port of its own, or accept on descriptor 3.\n"
    "  {addr}, {port} and {fd} in its arguments are replaced by their values; {{ is a brace.\n"
    "  --worker WORKER ARGS... is the same as -- WORKER ARGS...\n"
    "  The stop signal goes to the worker's whole process group. If the worker passes the signal on\n"
    "  itself, or has background jobs that must finish, add --worker-signal-scope leader.\n"
    "  A server that was added with --attach never gets a signal.\n\n";

inline constexpr std::string_view kProxyHelp =
    "Usage: shoal proxy [flags]\n\n"
    "Configures and runs HAProxy. It serves the routes that tasks claim with shoal task --route.\n\n"
    "Examples:\n"
    "  shoal proxy --local --proxy-http 8080\n"
    "  shoal proxy --local --proxy-domains example.com --acme-email me@example.com --acme-accept-terms\n"
    "  shoal proxy -c /etc/shoal/proxy.toml\n\n"
    "Flags:\n"
    "  --local                   All tasks run on this machine, also with --local. Otherwise set\n"
    "                            SHOAL_GOSSIP_KEY everywhere to one key from shoal keygen.\n"
    "  --proxy-http PORT         Serve HTTP on this port. Default: 80\n"
    "  --proxy-https PORT        Serve HTTPS on this port. Default: 443, if there are certificates\n"
    "  --proxy-domains DOMAIN    Tasks may claim only this host, and those below it. Repeatable.\n"
    "  --acme-email ADDRESS      Order certificates from Let's Encrypt, for this account.\n"
    "  --acme-accept-terms       Accept the terms of service of Let's Encrypt.\n"
    "  --proxy-ca local          Issue certificates without a network, as for https://app.localhost.\n"
    "  --proxy-certificates DIR  Use the PEM files in this directory.\n"
    "  --join HOST[:PORT]        Join the cluster of another proxy.\n"
    "  --http PORT               Serve the status page and metrics on this port of loopback.\n"
    "  -c, --config FILE         Read settings from FILE (TOML).\n\n";

inline constexpr std::string_view kProxyDetails =
    "Other ways to start:\n"
    "  --print                   Print HAProxy's configuration, and start nothing.\n"
    "  --replace                 Take over from the proxy with the same --proxy-dir. HAProxy serves on.\n\n";

inline constexpr std::string_view kSidecarHelp =
    "Usage: shoal sidecar [flags] [-- HAPROXY ARGS...]\n\n"
    "Keeps the servers of your own HAProxy in sync with the tasks, through its runtime socket.\n"
    "With a command after -- it starts that HAProxy too, restarts it when it crashes, stops it\n"
    "gracefully, and reloads it on SIGHUP. If you have no haproxy.cfg, use shoal proxy.\n\n"
    "Examples:\n"
    "  shoal sidecar --haproxy-socket /run/haproxy/admin.sock --haproxy-backend web\n"
    "  shoal sidecar --local -- haproxy -W -db -f /etc/haproxy/haproxy.cfg\n\n"
    "Flags:\n"
    "  --haproxy-socket PATH     HAProxy's `stats socket`, with `level admin`. Up to 8.\n"
    "  --haproxy-backend NAME    The backend for tasks that name none. Default: shoal\n"
    "  --local                   All tasks run on this machine, also with --local. Otherwise set\n"
    "                            SHOAL_GOSSIP_KEY everywhere to one key from shoal keygen.\n"
    "  --join HOST[:PORT]        Join the cluster of another sidecar.\n"
    "  --etcd-endpoints URL      Find tasks in etcd, too.\n"
    "  --http PORT               Serve the status page and metrics on this port of loopback.\n"
    "  -c, --config FILE         Read settings from FILE (TOML).\n\n";

struct Options {
  bool prints_config = false;
  bool replaces = false;
};

// These flags apply only to a proxy. Every role parses them, because the role may be unknown until the settings are
// read.
inline constexpr std::array kFlags = {
    cli::switch_flag<&Options::prints_config>("--print"),
    cli::switch_flag<&Options::replaces>("--replace"),
};

inline int run(const Options& options, CommandContext& context) {
  return options.prints_config ? print_proxy_config(context.load_settings()) : run_role(context, options.replaces);
}

inline constexpr cli::Command kTask{
    .name = "task",
    .scope = cli::Scope::kRole,
    .overview =
        "  shoal task [flags] -- WORKER ARGS...  Run a server and add it to HAProxy.\n"
        "  shoal task [flags] --attach PORT      Add a server that something else runs.\n",
    .help = kTaskHelp,
    .details = kTaskDetails,
    .completion = {.summary = "run a worker and announce it",
                   .operands = cli::Completion::Offer::kWorker,
                   .omitted_flags = "--print --replace"},
    .flags = kFlags,
    .run = runs<run>,
};

inline constexpr cli::Command kProxy{
    .name = "proxy",
    .scope = cli::Scope::kRole,
    .overview =
        "  shoal proxy [flags]                   Run HAProxy for the tasks' routes, with HTTPS and no haproxy.cfg.\n",
    .help = kProxyHelp,
    .details = kProxyDetails,
    .completion = {.summary = "run HAProxy for the routes of tasks", .omitted_flags = "--replace"},
    .flags = kFlags,
    .run = runs<run>,
};

inline constexpr cli::Command kSidecar{
    .name = "sidecar",
    .scope = cli::Scope::kRole,
    .overview =
        "  shoal sidecar [flags]                 Keep HAProxy's servers in sync; runs beside HAProxy.\n"
        "  shoal sidecar [flags] -- HAPROXY ...  The same, and run HAProxy, too.\n",
    .help = kSidecarHelp,
    .completion = {.summary = "keep HAProxy's servers in sync",
                   .operands = cli::Completion::Offer::kHaproxy,
                   .omitted_flags = "--print --replace"},
    .flags = kFlags,
    .run = runs<run>,
};

inline constexpr cli::Command kFromSettings{
    .name = "",
    .scope = cli::Scope::kRole,
    .overview = "  shoal -c FILE [flags]                 Run the role that the file names.\n",
    .flags = kFlags,
    .run = runs<run>,
};

}  // namespace shoal::app::role_command
