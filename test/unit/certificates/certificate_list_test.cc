#include "certificates/certificate_list.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "base/rng.h"
#include "base/words.h"

namespace shoal::certificates::certificate_list_test {
namespace {

using Texts = std::vector<std::string>;

Bundle bundle(Texts names, std::int64_t not_before_ms, std::int64_t not_after_ms, bool is_rsa = false) {
  return {{std::move(names), not_before_ms, not_after_ms, is_rsa}, "PEM\n"};
}

/// Simulates HAProxy's certificate store and a crt-list named "/list". A command that the real HAProxy would refuse
/// fails the test.
class Haproxy {
 public:
  [[nodiscard]] Texts commands_for(const CertificateList& list) const {
    std::string loaded = open_.empty() ? "" : "# transaction\n*" + open_ + "\n";
    loaded += "# filename\n";
    for (const auto& [file, is_filled] : files_) loaded.append(file) += '\n';
    std::string listed = "# /list\n";
    for (const auto& [place, names] : lines_) listed.append(place).append(names) += '\n';
    return list.commands("/list", loaded + "\n", listed + "\n").value();
  }
  void execute(std::string_view command) {
    INFO(command);
    const std::string_view verb = take_word(command);
    take_word(command);
    if (take_word(command) == "crt-list") return change_list(verb, command);
    const std::string file(take_word(command));
    REQUIRE(files_.contains(file) == (verb != "new"));
    if (verb != "abort" || !open_.empty()) REQUIRE(open_ == (verb == "commit" || verb == "abort" ? file : ""));
    open_ = verb == "set" ? file : "";
    if (verb == "new" || verb == "commit") files_[file] = verb == "commit";
    if (verb != "del") return;
    files_.erase(file);
    for (const auto& [place, names] : lines_) REQUIRE_FALSE(place.starts_with(file + ":"));
  }
  [[nodiscard]] bool serves(const std::string& name) const {
    return std::any_of(lines_.begin(), lines_.end(), [&](const auto& line) {
      return (line.second + " ").find(" " + name + " ") != std::string::npos;
    });
  }
  [[nodiscard]] std::string list_text() const {
    std::string out;
    for (const auto& [place, names] : lines_) out.append(place, 0, place.find(':')).append(names) += '\n';
    return out;
  }

 private:
  void change_list(std::string_view verb, std::string_view rest) {
    REQUIRE(take_word(rest) == "/list");
    const std::string place(take_word(rest));
    if (verb == "del") {
      REQUIRE(lines_.erase(place) == 1);
      return;
    }
    const std::string file(take_word(rest));
    REQUIRE(files_[file]);
    lines_[file + ":" + std::to_string(++last_line_)] = take_until(rest, '\n');
  }

  std::map<std::string, bool> files_;         // Maps each file name to whether a certificate has been committed to it.
  std::map<std::string, std::string> lines_;  // Maps each crt-list entry, written as FILE:NUMBER, to its host names.
  std::string open_;
  int last_line_ = 0;
};

CertificateList any_list(Rng& rng) {
  CertificateList::ByFile bundles;
  for (int file = 0; file < 6; ++file) {
    Texts names;
    for (const char* name : {"a.com", "b.a.com", "*.a.com", "c.com"}) {
      if (rng.one_in(3)) names.emplace_back(name);
    }
    const auto not_after_ms = static_cast<std::int64_t>(rng.below(5));
    if (rng.one_in(2)) bundles["/" + std::to_string(file)] = bundle(names, 0, not_after_ms, file == 0);
  }
  return {bundles, 1};
}

}  // namespace

TEST_CASE("A name gets the valid certificate that expires last, and a future one from its first moment") {
  const CertificateList::ByFile bundles = {{"/old", bundle({"a.com", "b.com"}, 0, 300)},
                                           {"/new", bundle({"a.com"}, 0, 600)},
                                           {"/next", bundle({"a.com"}, 200, 900)}};
  const CertificateList list(bundles, 100);
  CHECK(list.file_text() == "/new a.com\n/old b.com\n");
  CHECK(CertificateList::files_in("# note\n\n" + list.file_text()) == Texts{"/new", "/old"});
  CHECK(list.hosts() == route::MapEntries{{"a.com", "https"}, {"b.com", "https"}});
  CHECK(list.renew_at_ms("a.com") == 300);
  CHECK(list.renew_at_ms("c.com") == 0);
  CHECK_FALSE(list.has_file("/next"));
  CHECK(list.changes_at_ms() == 200);
  CHECK(CertificateList(bundles, 200).file_text() == "/next a.com\n/old b.com\n");
}

TEST_CASE("A self-signed certificate serves only the names that no valid issued one covers") {
  CertificateList::ByFile bundles = {{"/own", bundle({"a.com", "b.a.com", "c.com"}, 0, 900)},
                                     {"/issued", bundle({"a.com", "*.a.com"}, 0, 300, true)}};
  bundles["/own"].certificate.is_self_signed = true;
  CHECK(CertificateList(bundles, 100).file_text() == "/issued *.a.com a.com\n/own c.com\n");
  CHECK(CertificateList(bundles, 300).file_for("a.com") == "/own");
}

TEST_CASE("An RSA and an EC certificate are served side by side, until one expires") {
  const CertificateList::ByFile bundles = {{"/ec", bundle({"a.com"}, 0, 300)},
                                           {"/rsa", bundle({"a.com"}, 0, 600, true)}};
  CHECK(CertificateList(bundles, 100).file_text() == "/ec a.com\n/rsa a.com\n");
  CHECK(CertificateList(bundles, 100).find("a.com")->is_rsa);
  CHECK(CertificateList(bundles, 300).file_text() == "/rsa a.com\n");
}

TEST_CASE("A wildcard covers one label, and stands in for a host's own expired certificate") {
  const CertificateList::ByFile bundles = {{"/own", bundle({"b.a.com", "a.com"}, 0, 300)},
                                           {"/wild", bundle({"*.a.com"}, 0, 900)}};
  CHECK(CertificateList(bundles, 100).renew_at_ms("b.a.com") == 150);
  const CertificateList later(bundles, 300);
  CHECK(later.file_text() == "/own a.com\n/wild *.a.com\n");
  CHECK(later.renew_at_ms("b.a.com") == 450);
  CHECK(later.find("x.b.a.com") == nullptr);
}

TEST_CASE("A renewal adds the new certificate before it deletes the old one") {
  const CertificateList list({{"/new", bundle({"a.com"}, 0, 600)}}, 100);
  CHECK(list.commands("/list", "# filename\n/old\n\n", "# /list\n/old:1 a.com\n\n").value() ==
        Texts{"new ssl cert /new", "set ssl cert /new <<\nPEM\n", "commit ssl cert /new", "abort ssl cert /new",
              "add ssl crt-list /list <<\n/new a.com\n"});
  CHECK(list.commands("/list", "# filename\n/old\n/new\n\n", "# /list\n/old:1 a.com\n/new:2 a.com\n\n").value() ==
        Texts{"del ssl crt-list /list /old:1", "del ssl cert /old"});
  CHECK_FALSE(list.commands("/list", "# filename\n", "didn't find the specified filename\n").ok());
}

TEST_CASE("A certificate with thousands of names gets several lines, and one upload") {
  Texts names;
  for (int number = 0; number < 5000; ++number) names.push_back("h" + std::to_string(number));
  const CertificateList list({{"/many", bundle(names, 0, 600)}}, 100);
  Haproxy haproxy;
  int uploads = 0;
  for (const std::string& command : haproxy.commands_for(list)) {
    CHECK(std::count(command.begin(), command.end(), ' ') < 2048);
    uploads += command.starts_with("set") ? 1 : 0;
    haproxy.execute(command);
  }
  CHECK(uploads == 1);
  for (const char* name : {"h0", "h2500", "h4999"}) CHECK(haproxy.serves(name));
  CHECK(haproxy.commands_for(list).empty());
}

TEST_CASE("A certificate that is too large for the socket waits for a reload, and holds up no other") {
  Bundle large = bundle({"*.a.com"}, 0, 600);
  large.pem.resize(100'000, 'x');
  const CertificateList list({{"/large", large}, {"/small", bundle({"b.com"}, 0, 600)}}, 100);
  const std::string listed = "# /list\n/old:1 x.a.com\n/small:2 b.com\n";
  CHECK(list.commands("/list", "", listed + "/stale:3 b.com\n").value() ==
        Texts{"del ssl crt-list /list /stale:3", "del ssl cert /stale"});
  CHECK_FALSE(list.commands("/list", "", listed).ok());
  CHECK(list.hosts_in(listed, "") == route::MapEntries{{"b.com", "https"}});
  CHECK(list.commands("/list", "# filename\n/large\n", listed).value() ==
        Texts{"add ssl crt-list /list <<\n/large *.a.com\n"});
}

TEST_CASE("The default certificate is the one that serves the given name") {
  const CertificateList::ByFile bundles = {{"/own", bundle({"b.a.com", "10.0.0.1"}, 0, 300)},
                                           {"/wild", bundle({"*.a.com", "*.0.0.2"}, 0, 900)},
                                           {"/address", bundle({"10.0.0.2", "::1"}, 0, 900)}};
  CHECK(CertificateList(bundles, 100, "b.a.com").default_file() == "/own");
  CHECK(CertificateList(bundles, 300, "b.a.com").default_file() == "/wild");
  CHECK(CertificateList(bundles, 100, "*.a.com").default_file() == "/wild");
  CHECK(CertificateList(bundles, 100, "c.com").default_certificate() == nullptr);
  CHECK(CertificateList(bundles, 100, "c.com").has_default_as("didn't find the specified filename\n"));
  const CertificateList list(bundles, 100, "10.0.0.1");
  CHECK(list.default_file_text() == "/own !*\n");
  CHECK(list.find("10.0.0.1") == list.default_certificate());
  CHECK(list.find("10.0.0.2") == nullptr);
  CHECK_FALSE(list.has_file("/address"));
  CHECK(list.contents().size() == 2);
  CHECK(list.has_default_as("# /default\n/own:1 !*\n"));
  CHECK_FALSE(list.has_default_as("# /default\n/wild:1 !*\n"));
  CHECK(list.hosts_in("", "").empty());
  CHECK(list.hosts_in("", "# /default\n/own:1 !*\n") == route::MapEntries{{"10.0.0.1", "https"}});
}

TEST_CASE("Without a name, the default is the valid certificate with the most addresses, whichever is renewed") {
  CertificateList::ByFile bundles = {{"/named", bundle({"a.com"}, 0, 900)}};
  CHECK(CertificateList(bundles, 100).default_certificate() == nullptr);
  bundles["/one"] = bundle({"10.0.0.1"}, 0, 600);
  bundles["/two"] = bundle({"10.0.0.2"}, 0, 500);
  bundles["/both"] = bundle({"10.0.0.1", "10.0.0.2"}, 0, 300);
  CHECK(CertificateList(bundles, 100).default_file() == "/both");
  CHECK(CertificateList(bundles, 100).file_text() == "/named a.com\n");
  CHECK(CertificateList(bundles, 300).default_file() == "/two");
  bundles["/two-renewed"] = bundle({"10.0.0.2"}, 0, 550);
  CHECK(CertificateList(bundles, 300).default_file() == "/two-renewed");
}

TEST_CASE("No name loses its certificate between two lists, and a session that broke off is taken up again") {
  Rng rng(1);
  Haproxy haproxy;
  for (int round = 0; round < 1000; ++round) {
    CAPTURE(round);
    const CertificateList list = any_list(rng);
    const bool breaks_off = rng.one_in(3);
    for (int batch = 0; batch < 2; ++batch) {
      Texts commands = haproxy.commands_for(list);
      if (breaks_off) commands.resize(rng.below(commands.size() + 1));
      for (const std::string& command : commands) {
        const Haproxy before = haproxy;
        haproxy.execute(command);
        for (const auto& [name, value] : list.hosts()) REQUIRE(haproxy.serves(name) >= before.serves(name));
      }
    }
    if (breaks_off) continue;
    REQUIRE(haproxy.list_text() == list.file_text());
    REQUIRE(haproxy.commands_for(list).empty());
  }
}

}  // namespace shoal::certificates::certificate_list_test
