"""The library that benchmarks share: a private network, PostgreSQL, nodes, meters and reports."""
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "load"))  # for tables.py, which the older scripts use too
