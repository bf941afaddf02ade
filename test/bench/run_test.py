#!/usr/bin/python3
"""Tests how test/bench/run computes and writes its results. Measuring is not tested here, because it needs a real
HAProxy and an idle machine."""
import os
import pathlib
import re
import runpy
import shutil
import sys
import tempfile
import unittest
import unittest.mock

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import etcd_changes  # noqa: E402
import faults  # noqa: E402
import figures  # noqa: E402
import proxies  # noqa: E402
import request_rates  # noqa: E402
import ways  # noqa: E402

RUN = runpy.run_path(os.path.join(os.path.dirname(os.path.abspath(__file__)), "run"))


def text_of(path):
    return pathlib.Path(path).read_text(encoding="utf-8")


def pages_with(names):
    """Writes dummy results for the named benchmarks to copies of the two pages. Returns their old and new text."""
    write_parts = RUN["write_parts"]
    with tempfile.TemporaryDirectory() as folder:
        copies = {name: shutil.copy(RUN[name], folder) for name in ("PAGE", "FURTHER_PAGE")}
        before = "".join(map(text_of, copies.values()))
        with unittest.mock.patch.dict(write_parts.__globals__, **copies, machine=lambda: "a machine"):
            write_parts({name: f"measured: {name}" for name in names}, 0)
        return before, "".join(map(text_of, copies.values()))


class Written(unittest.TestCase):
    def test_times_are_said_with_their_unit_their_number_and_the_worst(self):
        self.assertEqual(figures.times([0.0012]), "1.2 ms")
        self.assertEqual(figures.times([0.02, 0.01, 5]), "20 ms (3; at most 5.0 s)")
        self.assertEqual(figures.times([0.3], beside=[0.1, 0.1]), "300 ms, 3 ×")
        self.assertEqual(figures.times([30], beside=[0.01]), "30.0 s, 3,000 ×")
        self.assertEqual(figures.times([]), "–")

    def test_counts_are_whole_numbers(self):
        self.assertEqual(figures.counts([5]), "5")
        self.assertEqual(figures.counts([0, None, 1200, 7]), "7 (3; at most 1,200)")
        self.assertEqual(figures.counts([None]), "failed")

    def test_requests_show_when_a_silent_host_got_its_last_one(self):
        requests = [faults.Request(*fields) for fields in (
            ("GET", -0.2, 30.3, True), ("POST", -0.1, 40, False), ("POST", 1.5, 1.3, True),
            ("GET", 1.53, 0.3, True), ("GET", 9, 0.9, True), ("GET", 9.03, 0.87, True))]
        self.assertEqual(faults.last_delayed(requests), 1.5)
        self.assertEqual(faults.last_delayed(requests[:2]), 0)
        self.assertEqual(faults.slowest_get(requests), 30.3)
        self.assertEqual([faults.failed(requests, method) for method in ("GET", "POST", None)], [0, 1, 1])

    def test_p99_overlooks_one_request_in_a_hundred_and_no_quick_failure(self):
        quick = [faults.Request("GET", 20, 0.02, True)] * 198
        slow, refused = faults.Request("GET", 1, 1.1, True), faults.Request("GET", 1, 0.001, False)
        self.assertEqual(faults.p99([slow, slow, *quick]), 0.02)
        self.assertEqual(faults.p99([slow, slow, *quick], within=10), 1.1)
        self.assertEqual(faults.p99([slow, slow, refused, *quick]), 1.1)
        self.assertEqual(faults.slow_or_failed([slow, refused, *quick]), 2)

    def test_traefik_is_named_when_it_is_missing_and_not_started_in_the_machines_network(self):
        with unittest.mock.patch.object(ways.Traefik, "needs", ("/nowhere/traefik",)):
            self.assertEqual(ways.set_up(ways.Traefik, None), (None, "no `traefik` here"))
        with unittest.mock.patch.object(ways.Traefik, "needs", ()):
            self.assertEqual(ways.set_up(ways.Traefik, None), (None, "no network namespace here"))

    def test_caddy_is_named_when_it_is_missing_and_not_started_in_the_machines_network(self):
        with unittest.mock.patch.object(proxies.Caddy, "program", "/nowhere/caddy"):
            self.assertEqual(proxies.row("what", {})[-1], "no `caddy` here")
        with unittest.mock.patch.object(proxies.Caddy, "program", sys.executable):
            self.assertEqual(proxies.row("what", {})[-1], "no network namespace here")

    def test_a_rate_is_the_median_unless_a_round_failed(self):
        self.assertEqual(proxies.rates([5040, 4000, 9000], [20000]), "5,000, 0.25 ×")
        self.assertEqual(proxies.rates([5000, None]), "failed")

    def test_a_load_counts_only_if_all_its_requests_were_served(self):
        report = "  4321 requests in 2.00s, 1.00MB read\n"
        self.assertEqual(proxies.answered(report), 4321)
        for bad in (report + "  Non-2xx or 3xx responses: 1\n", report + "  Socket errors: connect 0, read 1\n", ""):
            self.assertRaises(ways.Failure, proxies.answered, bad)

    def test_one_part_is_written_with_its_own_machine_and_changes_nothing_else(self):
        before, after = pages_with(["errors"])
        title, last_line = "### A server answers 500", "`test/bench/run errors`"
        self.assertEqual(*((text.partition(title)[0], text.partition(last_line)[2]) for text in (before, after)))
        self.assertRegex(after, r"measured: errors\n\n.*a machine")

    def test_the_comparison_leaves_the_other_tables_as_they_are(self):
        before, after = pages_with(RUN["COMPARED"])
        growth = before[before.index("### From ten to ten thousand"):before.index("`test/bench/run growth`")]
        self.assertIn(growth, after)
        self.assertEqual(after.count("measured: "), len(RUN["COMPARED"]))
        self.assertEqual(*(text.rpartition("<!-- end: written by test/bench/run -->")[2] for text in (before, after)))

    def test_a_page_keeps_all_that_is_written_by_hand(self):
        with tempfile.NamedTemporaryFile("w+", suffix=".md") as page:
            marks = [f"<!-- {word}: written by {by} -->" for by in ("test/bench/run", "sim-results")
                     for word in ("begin", "end")]
            page.write("top {}old{} middle {}old{} bottom".format(*marks))
            page.flush()
            write = RUN["write"]
            for _ in range(2):
                write(page.name, "new")
                write(page.name, "news", "sim-results")
            with open(page.name, encoding="utf-8") as f:
                self.assertEqual(f.read(), "top {}\n\nnew\n\n{} middle {}\n\nnews\n\n{} bottom".format(*marks))

    def test_a_gossip_section_has_the_chosen_columns_also_of_a_killed_simulation(self):
        output = ("## Title\n\n| n | datagrams a member and second | other | bytes a member and second |\n"
                  "|---|---|---|---|\n| 8 | 2.000 | 1 | 219 |\n| 32 | killed |\n")
        self.assertIn("| members | datagrams/s | bytes/s |\n| --- | --- | --- |\n| 8 | 2.000 | 219 |\n"
                      "| 32 | killed | – |\n\n`sim-results load`\n", RUN["gossip_section"]("load", output))

    def test_sim_results_prints_the_chosen_columns(self):
        with open(os.path.join(RUN["ROOT"], "test", "sim", "results_main.cc"), encoding="utf-8") as f:
            printed = re.sub(r'"\s+"', "", f.read()).replace("%%", "%")
        columns = [column for _, _, chosen in RUN["GOSSIP"].values() for column in chosen]
        self.assertEqual([column for column in columns if f"| {column} |" not in printed], [])

    def test_the_manual_has_two_digits_of_each_figure(self):
        table = "| 2.6.12 | 1,000 |\n| --- | --- |\n| 1,234 servers | {} |"
        self.assertEqual(RUN["rounded"](table.format("104 ms, 1,915 × (3; at most 30.0 s), 1.04, 0.041, 6.0")),
                         table.format("100 ms, 1,900 × (3; at most 30 s), 1.0, 0.041, 6.0"))
        page = text_of(RUN["PAGE"])
        self.assertEqual(RUN["rounded"](page), page)

    def test_the_request_rates_have_a_column_for_each_proxy(self):
        with unittest.mock.patch.multiple(proxies, version_of=lambda _: "2.6",
                                          why_not_here=lambda kind: "absent" if kind is proxies.NewBare else ""):
            table = request_rates.rate_table({"GET": {proxies.Shoal: [1000.0], proxies.Caddy: [500.0]}})
        self.assertIn("| shoal with HAProxy 2.6 | bare HAProxy 2.6 | nginx | Traefik | Caddy |", table)
        self.assertIn("| GET | 1,000 | failed | failed | failed | 500 |", table)

    def test_the_real_pages_have_the_text_of_their_generator(self):
        texts = [(part.page, part.title, part.words) for part in RUN["PARTS"].values()]
        texts += [(RUN["GOSSIP_PAGE"], title, words) for title, words, _ in RUN["GOSSIP"].values()]
        self.assertEqual([title for page, title, words in texts
                          if f"### {title}\n\n{RUN['filled'](words)}" not in text_of(page)], [])

    def test_the_real_pages_have_a_place_for_their_generator(self):
        for name, by in (("PAGE", "test/bench/run"), ("FURTHER_PAGE", "test/bench/run"),
                         ("GOSSIP_PAGE", "sim-results")):
            begin, end = (text_of(RUN[name]).find(f"<!-- {word}: written by {by} -->") for word in ("begin", "end"))
            self.assertTrue(0 < begin < end, name)


class EtcdRounds(unittest.TestCase):
    def test_a_response_before_the_confirmation_of_a_put_belongs_to_that_put(self):
        client = unittest.mock.Mock(times=lambda: [1.5, 3.25, 5.25, 6, 7.5])
        self.assertEqual(etcd_changes.felt(client, [(0, 1, 3), (5, 5.5, 7)]), ([500, 0], [250, 500]))


if __name__ == "__main__":
    unittest.main()
