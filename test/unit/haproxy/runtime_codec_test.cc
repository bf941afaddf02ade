#include "haproxy/runtime/runtime_codec.h"

#include <doctest/doctest.h>

#include <string>

namespace runtime_codec_test {

using namespace shoal;
using namespace shoal::haproxy;

namespace {

std::string line_of(const Command& command) {
  std::uint8_t memory[kLineBytesMax];
  ByteWriter out{MutableBytes(memory)};
  if (!encode(command, out)) {
    CHECK(out.size() == 0);
    return "(nothing)";
  }
  return std::string(as_text(out.written()));
}

Command command_for(CommandKind kind) {
  Command command;
  command.kind = kind;
  command.backend = *BackendName::parse("web");
  command.server = *ServerName::parse("shoal-a-1");
  return command;
}

// Captured from HAProxy 2.6.12, nbthread 2, in prompt mode, the prompt cut off.
constexpr std::string_view kStateHead =
    "1\n# be_id be_name srv_id srv_name srv_addr srv_op_state srv_admin_state srv_uweight srv_iweight "
    "srv_time_since_last_change srv_check_status srv_check_result srv_check_health srv_check_state srv_agent_state "
    "bk_f_forced_id srv_f_forced_id srv_fqdn srv_port srvrecord srv_use_ssl srv_check_port srv_check_addr "
    "srv_agent_addr "
    "srv_agent_port\n";
constexpr std::string_view kStatHead =
    "# "
    "pxname,svname,qcur,qmax,scur,smax,slim,stot,bin,bout,dreq,dresp,ereq,econ,eresp,wretr,wredis,status,weight,act,"
    "bck,"
    "chkfail,chkdown,lastchg,downtime,qlimit,pid,iid,sid,throttle,lbtot,tracked,type,rate,rate_lim,rate_max,check_"
    "status,"
    "check_code,check_duration,hrsp_1xx,hrsp_2xx,hrsp_3xx,hrsp_4xx,hrsp_5xx,hrsp_other,hanafail,req_rate,req_rate_max,"
    "req_tot,cli_abrt,srv_abrt,comp_in,comp_out,comp_byp,comp_rsp,lastsess,last_chk,last_agt,qtime,ctime,rtime,ttime,"
    "agent_status,agent_code,agent_duration,check_desc,agent_desc,check_rise,check_fall,check_health,agent_rise,agent_"
    "fall,"
    "agent_health,addr,cookie,mode,algo,conn_rate,conn_rate_max,conn_tot,intercepted,dcon,dses,wrew,connect,reuse,"
    "cache_lookups,cache_hits,srv_icur,src_ilim,qtime_max,ctime_max,rtime_max,ttime_max,eint,idle_conn_cur,safe_conn_"
    "cur,"
    "used_conn_cur,need_conn_est,uweight,agg_server_status,agg_server_check_status,agg_check_status,-,ssl_sess,\n";
constexpr std::string_view kStatRow =
    "shoal,v8,3,0,5,0,,0,0,0,,0,,0,0,0,0,MAINT,1,1,0,,,0,,,1,3,77,,0,,2,0,,0,,,,0,0,0,0,0,0,,,,0,0,0,,,,,-1,,,0,0,0,0,,"
    ",,,,"
    ",,,,,,127.0.0.1:1,,http,,,,,,,,0,0,0,,,4,0,0,0,0,0,0,2,0,6,0,1,,,,-,0,\n\n";

}  // namespace

TEST_CASE("Every command is one line of checked words") {
  const ServerOptions options = *ServerOptions::parse("check  inter 2s");
  Command add = command_for(CommandKind::kAddServer);
  add.address = *Endpoint::parse("10.0.0.7:8080");
  add.options = &options;
  CHECK(line_of(add) == "add server web/shoal-a-1 10.0.0.7:8080 weight 0 check inter 2s\n");
  add.id = 77;
  add.address = *Endpoint::parse("[2001:db8::1]:80");
  CHECK(line_of(add) == "add server web/shoal-a-1 [2001:db8::1]:80 weight 0 id 77 check inter 2s\n");
  add.address = *Endpoint::parse("[::ffff:10.0.0.1]:80");
  CHECK(line_of(add).substr(0, 38) == "add server web/shoal-a-1 10.0.0.1:80 w");
  CHECK(line_of(command_for(CommandKind::kDisableHealth)) == "disable health web/shoal-a-1\n");
  CHECK(line_of(command_for(CommandKind::kEnableHealth)) == "enable health web/shoal-a-1\n");
  CHECK(line_of(command_for(CommandKind::kEnableServer)) == "enable server web/shoal-a-1\n");
  CHECK(line_of(command_for(CommandKind::kDelServer)) == "del server web/shoal-a-1\n");
  Command weight = command_for(CommandKind::kSetWeight);
  weight.weight = 256;
  CHECK(line_of(weight) == "set server web/shoal-a-1 weight 256\n");
  weight.weight = 257;
  CHECK(line_of(weight) == "(nothing)");
  CHECK(line_of(command_for(CommandKind::kEnableCookies)) == "enable dynamic-cookie backend web\n");
  Command set_key = command_for(CommandKind::kSetCookieKey);
  set_key.cookie_secret = "s3cret";
  CHECK(line_of(set_key).starts_with("set dynamic-cookie-key backend web "));
  CHECK(line_of(set_key).ends_with("s3cret\n"));
  Command maxconn = command_for(CommandKind::kSetMaxconn);
  maxconn.maxconn = 5;
  CHECK(line_of(maxconn) == "set maxconn server web/shoal-a-1 5\n");
  Command state = command_for(CommandKind::kSetState);
  for (const auto& [value, word] : {std::pair{AdminState::kReady, "ready"}, std::pair{AdminState::kDrain, "drain"},
                                    std::pair{AdminState::kMaint, "maint"}}) {
    state.state = value;
    CHECK(line_of(state) == std::string("set server web/shoal-a-1 state ") + word + "\n");
  }
  Command place = command_for(CommandKind::kSetAddress);
  place.address = *Endpoint::parse("10.0.0.7:8080");
  CHECK(line_of(place) == "set server web/shoal-a-1 addr 10.0.0.7 port 8080\n");
  place.address = *Endpoint::parse("[2001:db8::1]:80");
  CHECK(line_of(place) == "set server web/shoal-a-1 addr 2001:db8::1 port 80\n");
  CHECK(line_of(command_for(CommandKind::kShowServersState)) == "show servers state web\n");
  CHECK(line_of(Command{CommandKind::kShowServersState}) == "show servers state\n");
  Command stat = command_for(CommandKind::kShowStat);
  stat.id = 77;
  CHECK(line_of(stat) == "show stat web 4 77\n");
  stat.backend_id = 3;  // Where a frontend has the name too, the name would be that one's.
  CHECK(line_of(stat) == "show stat 3 4 77\n");
  CHECK(line_of(Command{CommandKind::kShowInfo}) == "show info\n");
  CHECK(line_of(Command{CommandKind::kShowBackend}) == "show backend\n");
}

TEST_CASE("A command with a part missing is not written: no port would make HAProxy connect to itself") {
  const ServerOptions options{};
  Command add = command_for(CommandKind::kAddServer);
  CHECK(line_of(add) == "(nothing)");
  add.options = &options;
  for (const std::string_view bad : {"10.0.0.1:0", "0.0.0.0:80", "[::]:80"}) {
    add.address = *Endpoint::parse(bad);
    CHECK(line_of(add) == "(nothing)");
    Command place = command_for(CommandKind::kSetAddress);
    place.address = add.address;
    CHECK(line_of(place) == "(nothing)");
  }
  CHECK(line_of(Command{CommandKind::kDelServer}) == "(nothing)");
  CHECK(line_of(command_for(CommandKind::kShowStat)) == "(nothing)");
  Command whole = command_for(CommandKind::kDelServer);
  std::uint8_t memory[8];
  ByteWriter small{MutableBytes(memory)};
  CHECK(!encode(whole, small));
  CHECK(small.size() == 0);
}

TEST_CASE("A slot's new address is taken when HAProxy says what has changed, or that nothing had to") {
  for (const std::string_view good :
       {"IP changed from '127.0.0.1' to '10.0.0.7', port changed from '1' to '24500' by 'stats socket command'\n\n",
        "no need to change the addr, port changed from '1' to '24500' by 'stats socket command'\n\n",
        "no need to change the addr, no need to change the port by 'stats socket command'\n\n",
        "port changed from '1' to '24500' by 'stats socket command'\n\n", "nothing changed\n\n"}) {
    CHECK(judge(CommandKind::kSetAddress, good) == Outcome::kDone);
  }
  CHECK(judge(CommandKind::kSetAddress, "Invalid addr 'bad' by 'stats socket command'\n\n") == Outcome::kRefused);
  CHECK(judge(CommandKind::kSetAddress, "No such server.\n\n") == Outcome::kNoSuchServer);
  CHECK(judge(CommandKind::kSetAddress, "") == Outcome::kRefused);
  CHECK(judge(CommandKind::kSetWeight,
              "Backend is using a static LB algorithm and only accepts weights '0%' and '100%'.\n\n") ==
        Outcome::kFixedWeights);
}

TEST_CASE("A name is HAProxy's alphabet and nothing else: each other byte is refused at each place") {
  for (int byte = 0; byte < 256; ++byte) {
    const char c = static_cast<char>(byte);
    const bool good = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
                      c == '.' || c == ':' || c == '-';
    for (const std::string& text :
         {std::string("ab") + c, std::string(1, c), c + std::string("ab"), std::string("a") + c + "b"}) {
      CHECK(BackendName::parse(text).has_value() == good);
      CHECK(ServerName::parse(text).has_value() == good);
    }
  }
  CHECK(!BackendName::parse(""));
  CHECK(BackendName::parse(std::string(64, 'x')));
  CHECK(!BackendName::parse(std::string(65, 'x')));
  CHECK(ServerName::parse(std::string(128, 'x')));
  CHECK(!ServerName::parse(std::string(129, 'x')));
}

TEST_CASE("Answers are judged by HAProxy's exact words") {
  struct Row {
    CommandKind kind;
    std::string_view reply;
    Outcome outcome;
  };
  const Row rows[] = {
      {CommandKind::kAddServer, "New server registered.\n", Outcome::kDone},
      {CommandKind::kAddServer, "Ignoring cookie as HTTP mode is disabled.\nNew server registered.\n", Outcome::kDone},
      {CommandKind::kAddServer, "", Outcome::kRefused},
      {CommandKind::kAddServer, "not New server registered.\n", Outcome::kRefused},
      {CommandKind::kAddServer, "Already exists a server with the same name in backend.\n", Outcome::kAlreadyThere},
      {CommandKind::kAddServer, "No such backend.", Outcome::kNoSuchBackend},
      {CommandKind::kAddServer, "Backend must use a dynamic load balancing to support dynamic servers.",
       Outcome::kStaticBalance},
      {CommandKind::kAddServer,
       "Backend does not support dynamic servers : backend 'X' uses a non dynamic load balancing method.\n",
       Outcome::kStaticBalance},
      {CommandKind::kAddServer, "'id' : custom id 77 already used at (null):0 ('server v8').\n", Outcome::kIdTaken},
      {CommandKind::kAddServer, "unknown keyword 'bogus'.\n", Outcome::kRefused},
      {CommandKind::kAddServer, "Permission denied\n", Outcome::kPermissionDenied},
      {CommandKind::kEnableHealth, "", Outcome::kDone},
      {CommandKind::kEnableHealth, "Health check was not configured on this server, cannot enable.\n",
       Outcome::kNoCheck},
      {CommandKind::kEnableServer, "No such server.\n", Outcome::kNoSuchServer},
      {CommandKind::kSetState, "", Outcome::kDone},
      {CommandKind::kSetState, "Permission denied\n", Outcome::kPermissionDenied},
      {CommandKind::kSetWeight, "Absolute weight can only be between 0 and 256 inclusive.\n", Outcome::kRefused},
      {CommandKind::kSetWeight, "No such backend.\n", Outcome::kNoSuchBackend},
      {CommandKind::kDelServer, "Server deleted.", Outcome::kDone},    // 2.6
      {CommandKind::kDelServer, "Server deleted.\n", Outcome::kDone},  // 3.4
      {CommandKind::kDelServer, "", Outcome::kRefused},
      {CommandKind::kDelServer, "No such server.", Outcome::kNoSuchServer},
      {CommandKind::kDelServer, "Only servers in maintenance mode can be deleted.", Outcome::kNotInMaintenance},
      {CommandKind::kDelServer, "Server still has connections attached to it, cannot remove it.", Outcome::kStillUsed},
      {CommandKind::kShowServersState, "Can't find backend.\n", Outcome::kNoSuchBackend},
      {CommandKind::kShowServersState, "", Outcome::kRefused},
      {CommandKind::kShowStat, "No such proxy.\n", Outcome::kNoSuchBackend},
      {CommandKind::kShowBackend, "# name\nshoal\n", Outcome::kDone},
      {CommandKind::kShowInfo, "Name: HAProxy\n", Outcome::kRefused},
  };
  for (const Row& row : rows) {
    CAPTURE(row.reply);
    CHECK(to_text(judge(row.kind, row.reply)) == to_text(row.outcome));
  }
}

TEST_CASE("show info gives identity, version and whether the process is stopping") {
  const std::string_view text =
      "Name: HAProxy\nVersion: 2.6.12-1+deb12u4\nPid: 5542\nUptime: 0d 0h00m00s\nnode: vm\nStopping: 0\n"
      "Unstoppable Jobs: 0\nBuild info: 2.6.12-1+deb12u4\nStart_time_sec: 1795235379\nTainted: 0\n";
  const auto info = parse_info(text);
  REQUIRE(info);
  CHECK(info->pid == 5542);
  CHECK(info->start_time_sec == 1795235379);
  CHECK(!info->stopping);
  CHECK(info->version == "2.6.12-1+deb12u4");
  CHECK(parse_info("Version: 3\nPid: 1\nStart_time_sec: 2\nStopping: 1\n")->stopping);
  CHECK(!parse_info("Version: 3\nPid: x1\nStart_time_sec: 2\n"));
  for (std::size_t cut = 0; cut < text.find("Start_time_sec: 1"); ++cut) CHECK(!parse_info(text.substr(0, cut)));
}

TEST_CASE("Rows of show servers state, IPv6 and unresolved ones included; damaged rows are counted") {
  const std::string table = std::string(kStateHead) +
                            "3 shoal 1 v6 ::1 2 0 0 0 0 1 0 0 0 0 0 0 - 18082 - 0 0 - - 0\n"
                            "3 shoal 77 v8 127.0.0.1 0 1 10 0 0 1 0 0 0 0 0 1 - 1 - 0 0 - - 0\n"
                            "5 two 1 s1 - 2 32 10 10 1 1 0 2 0 0 0 0 host 18099 - 0 0 - - 0\n"
                            "5 two x s2 127.0.0.1 2 0 10 10 1 1 0 2 0 0 0 0 - 18099 - 0 0 - - 0\n"
                            "5 two 3 s3\n";
  ServerStateReader reader(table);
  REQUIRE(reader.is_table());
  ServerRow row;
  REQUIRE(reader.next(row));
  CHECK(row.backend == "shoal");
  CHECK(row.server == "v6");
  CHECK(row.id == 1);
  CHECK(to_text(row.address) == "[::1]:18082");
  CHECK(row.op_state == 2);
  REQUIRE(reader.next(row));
  CHECK(row.admin == 1);
  CHECK(row.weight == 10);
  CHECK(row.op_state == 0);
  CHECK(to_text(row.address) == "127.0.0.1:1");
  REQUIRE(reader.next(row));
  CHECK(row.address.addr.empty());
  CHECK(row.admin == 32);
  CHECK(!reader.next(row));
  CHECK(reader.malformed() == 2);
  CHECK(!ServerStateReader("2\n# be_id be_name\n").is_table());
  CHECK(!ServerStateReader("").is_table());
  CHECK(!ServerStateReader("1\n# be_id srv_id\n").is_table());
}

TEST_CASE("One row of `show stat` tells what the whole table would, or nothing") {
  const std::string head = "# pxname,svname,status,sid,addr,uweight,\n";
  const auto read = [&](const std::string& row) { return parse_server(head + row, "web", "a"); };
  const auto serves = read("web,a,UP 1/3,77,10.0.0.1:80,100,\n");
  REQUIRE(serves);
  CHECK(serves->is_there);
  CHECK(serves->row.id == 77);
  CHECK(serves->row.weight == 100);
  CHECK(serves->row.admin == 0);
  CHECK(serves->row.op_state == 2);
  CHECK(same_place(serves->row.address, *Endpoint::parse("10.0.0.1:80")));
  CHECK(read("web,a,no check,77,[::1]:80,0,\n")->row.op_state == 2);
  const auto out = read("web,a,MAINT,77,10.0.0.1:80,0,\n");
  REQUIRE(out);
  CHECK(out->row.admin == 1);
  CHECK(out->row.op_state == 0);
  CHECK(!read("web,b,UP,77,10.0.0.1:80,100,\n")->is_there);  // Its id was given to another server.
  CHECK(!read("")->is_there);
  CHECK(!read("web,a,DOWN,77,10.0.0.1:80,100,\n"));  // And perhaps drained.
  CHECK(!read("web,a,DRAIN,77,10.0.0.1:80,100,\n"));
  CHECK(!read("web,a,UP,77,10.0.0.1:80,,\n"));
  CHECK(!read("web,a,UP,77,-,100,\n"));
  CHECK(!parse_server("# pxname,svname,status,sid,addr,\nweb,a,UP,77,10.0.0.1:80,\n", "web", "a"));
  CHECK(!parse_server("No such proxy.\n", "web", "a"));
}

TEST_CASE("the counts of a pool's servers are read one by one, whatever else its table has") {
  const std::string head = "# pxname,svname,qcur,scur,smax,stot,\n";
  const std::string table = head + "web,a,1,2,9,30,\nweb,odd,x,0,0,1,\nweb,b,0,0,0,4,\n\n";
  CountReader reader(table);
  REQUIRE(reader.is_table());
  CountRow row;
  REQUIRE(reader.next(row));
  CHECK(row.backend == "web");
  CHECK(row.server == "a");
  CHECK(row.in_flight == 3);
  CHECK(row.totals.started == 30);
  REQUIRE(reader.next(row));
  CHECK(row.server == "b");
  CHECK(!reader.next(row));
  CHECK(!CountReader("No such proxy.\n").is_table());
  CHECK(judge(CommandKind::kShowCounts, table) == Outcome::kDone);
}

TEST_CASE("Counters are found by column name, and only for the server that is meant") {
  const std::string table = std::string(kStatHead) + std::string(kStatRow);
  const auto counters = parse_counters(table, "shoal", "v8");
  REQUIRE(counters);
  CHECK(counters->queued == 3);
  CHECK(counters->sessions == 5);
  CHECK(counters->idle == 2);
  CHECK(counters->used == 6);
  CHECK(!parse_counters(table, "shoal", "v9"));  // Its id was given to another server meanwhile.
  CHECK(!parse_counters(table, "two", "v8"));
  CHECK(!parse_counters(std::string(kStatHead) + "\n", "shoal", "v8"));
  CHECK(!parse_counters("# pxname,svname,qcur,\nshoal,v8,0,\n", "shoal", "v8"));
  CHECK(!parse_counters("", "shoal", "v8"));
  const std::string shuffled = "# pxname,svname,idle_conn_cur,used_conn_cur,scur,qcur\nshoal,v8,1,2,3,4\n";
  CHECK(parse_counters(shuffled, "shoal", "v8")->queued == 4);
}

TEST_CASE("Any cut of a counter table is either no answer or the whole one") {
  const std::string table = std::string(kStatHead) + std::string(kStatRow);
  for (std::size_t cut = 0; cut < table.size(); ++cut) {
    const auto counters = parse_counters(std::string_view(table).substr(0, cut), "shoal", "v8");
    if (counters) CHECK(counters->sessions == 5);
  }
}

TEST_CASE("The list of pools") {
  BackendReader reader("# name\nshoal\nstatic\n\n");
  std::string_view name;
  REQUIRE(reader.next(name));
  CHECK(name == "shoal");
  REQUIRE(reader.next(name));
  CHECK(name == "static");
  CHECK(!reader.next(name));
  CHECK(!BackendReader("Permission denied\n").is_table());
}

TEST_CASE("What the configuration says of each pool") {
  PoolReader reader(
      "# "
      "pxname,svname,iid,cookie,mode,algo,\nweb,BACKEND,3,SRV,http,roundrobin,\nweb,a,3,s1,,,\n"
      "ring,BACKEND,,,http,source,\n\n");
  PoolRow row;
  REQUIRE(reader.next(row));
  CHECK(row.name == "web");
  CHECK(row.algorithm == "roundrobin");
  CHECK(row.cookie == "SRV");
  CHECK(row.id == 3);
  REQUIRE(reader.next(row));
  CHECK(row.name == "ring");
  CHECK(row.cookie.empty());
  CHECK(row.id == 0);
  CHECK(!reader.next(row));
  CHECK(!PoolReader("# pxname,svname,\nweb,BACKEND,\n").is_table());
  CHECK(!PoolReader("No such proxy.\n").is_table());
}

TEST_CASE("The TLS files that HAProxy has loaded") {
  constexpr std::string_view kList =
      "# filename\n/etc/ssl/ca.pem - 1 certificate(s)\n*/etc/ssl/new.pem - 2 certificate(s)\n/etc/ssl/client.pem\n\n";
  CHECK(has_tls_file(kList, "/etc/ssl/ca.pem") == true);
  CHECK(has_tls_file(kList, "/etc/ssl/new.pem") == true);
  CHECK(has_tls_file(kList, "/etc/ssl/client.pem") == true);
  CHECK(has_tls_file(kList, "/etc/ssl/ca") == false);
  CHECK(has_tls_file("\n", "/etc/ssl/ca.pem") == false);
  CHECK(has_tls_file("", "/etc/ssl/ca.pem") == false);
  CHECK(has_tls_file("# transaction\n*/a.pem\n# filename\n/a.pem\n", "/b.pem") == false);
  CHECK(!has_tls_file("Unknown command: 'show ssl'\n", "/etc/ssl/ca.pem"));
}

TEST_CASE("The cookie's value of a server") {
  constexpr std::string_view kTable = "# pxname,svname,cookie,\nweb,a,dbb16d166725cb1c,\nweb,b,,\n";
  CHECK(parse_cookie(kTable, "web", "a") == "dbb16d166725cb1c");
  CHECK(parse_cookie(kTable, "web", "b") == "");
  CHECK(!parse_cookie(kTable, "web", "c"));
  CHECK(!parse_cookie("# pxname,svname,\nweb,a,\n", "web", "a"));
}

TEST_CASE("How HAProxy's own check ended") {
  constexpr std::string_view kTable =
      "# pxname,svname,check_status,check_code,check_desc,\nweb,a,L7STS,404,\"Layer7 wrong status\",\nweb,b,L4OK,,,\n";
  CHECK(parse_check(kTable, "web", "a").what == "Layer7 wrong status");
  CHECK(parse_check(kTable, "web", "a").code == "404");
  CHECK(parse_check(kTable, "web", "b").what.empty());
  CHECK(parse_check(kTable, "web", "c").what.empty());
  CHECK(parse_check("", "web", "a").what.empty());
}

TEST_CASE("The table tells how long a state has lasted, and what the last check was") {
  ServerStateReader reader(
      "1\n# be_id be_name srv_id srv_name srv_addr srv_op_state srv_admin_state srv_uweight srv_iweight\n"
      "3 web 1 a 10.0.0.1 1 0 100 0 7 15 3 3 6 0 0 1 - 8080 - 0 9000 - - 0\n"
      "3 web 2 b 10.0.0.2 2 0 100 0 0 6 2 3 2 0 0 1 - 8080\n");
  ServerRow row;
  REQUIRE(reader.next(row));
  CHECK(row.unchanged_sec == 7);
  CHECK(row.check_kind == CheckKind::kApplication);
  CHECK((row.has_passed_check && row.checks_elsewhere && !row.is_check_disabled));
  REQUIRE(reader.next(row));
  CHECK(row.check_kind == CheckKind::kConnect);
  CHECK((!row.has_passed_check && !row.checks_elsewhere && row.is_check_disabled));
}

TEST_CASE("Each health can be set, and slowstart can be left out of the options") {
  const auto line_of = [](const Command& command) {
    std::uint8_t memory[kLineBytesMax];
    ByteWriter out{MutableBytes(memory)};
    REQUIRE(encode(command, out));
    return std::string(as_text(out.written()));
  };
  Command command;
  command.kind = CommandKind::kSetHealth;
  command.backend = *BackendName::parse("web");
  command.server = *ServerName::parse("a");
  command.health = Health::kUp;
  CHECK(line_of(command) == "set server web/a health up\n");
  command.health = Health::kStopping;
  CHECK(line_of(command) == "set server web/a health stopping\n");
  const ServerOptions options = *ServerOptions::parse("check slowstart 5s maxconn 2");
  command.kind = CommandKind::kAddServer;
  command.address = *Endpoint::parse("10.0.0.1:80");
  command.options = &options;
  command.omit_slowstart = true;
  CHECK(line_of(command) == "add server web/a 10.0.0.1:80 weight 0 check maxconn 2\n");
}

}  // namespace runtime_codec_test
