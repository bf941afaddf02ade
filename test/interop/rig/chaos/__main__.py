"""Checks saved records of chaos test runs (ledgers) for violations again.

It also inserts fake violations into the ledgers, and reports how many the checker detects. Run it in test/interop:

    python3 -m rig.chaos LEDGER...
"""
import sys

from rig import SEED
from rig.chaos.judge import Verdict
from rig.chaos.ledger import Ledger
from rig.chaos.plants import measure, measure_lost_rules

ledgers = [Ledger.load(path) for path in sys.argv[1:]]
for verdict in map(Verdict, ledgers):
    print(verdict.report() or "no breach", *verdict.exemptions(), sep="\n")
print(*measure(ledgers, SEED), sep="\n")
if any(ledger.rules for ledger in ledgers):
    print(measure_lost_rules(ledgers))
