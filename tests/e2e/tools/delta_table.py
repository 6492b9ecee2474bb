# SPDX-License-Identifier: Apache-2.0
"""Usage: delta_table.py create|append|migrate|read URL [VERSION]

Works on a Delta table with the package `deltalake`, and prints a result as JSON. The AWS_ variables name the store."""

import json
import sys

from arro3.core import Array, DataType, Table
from deltalake import DeltaTable, QueryBuilder, write_deltalake

BATCH_ROWS = 20_000


def append(url, batch=2):
    ids = range(batch * BATCH_ROWS, (batch + 1) * BATCH_ROWS)
    write_deltalake(url, Table.from_pydict({
        "id": Array(list(ids), DataType.int64()),
        "region": Array([("east", "west")[number % 2] for number in ids], DataType.string()),
        "cents": Array([number % 1000 for number in ids], DataType.int64())}), mode="append", partition_by=["region"])


def create(url):
    append(url, 0)
    DeltaTable(url).create_checkpoint()
    append(url, 1)


def query(table, statement):
    return QueryBuilder().register("t", table).execute(statement).read_all()


def migrate(url):
    """Returns the files that the vacuum has deleted."""
    table = DeltaTable(url)
    rows = query(table, "select id, region, cents * 10 as mills from t")
    write_deltalake(table, rows, mode="overwrite", schema_mode="overwrite", partition_by=["region"])
    table.delete("id >= 1000")
    return table.vacuum(retention_hours=0, enforce_retention_duration=False, dry_run=False)


def read(url, version=None):
    table = DeltaTable(url, version=None if version is None else int(version))
    columns = [field.name for field in table.schema().fields]
    totals = query(table, f"select count(*) as count, sum({columns[-1]}) as total from t")
    return {"version": table.version(), "columns": columns, "rows": totals["count"][0].as_py(),
            "total": totals["total"][0].as_py()}


if __name__ == "__main__":
    steps = {step.__name__: step for step in (create, append, migrate, read)}
    print(json.dumps(steps[sys.argv[1]](*sys.argv[2:])))
