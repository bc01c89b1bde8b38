import { expect, test } from "vitest";
import { plain } from "../../../../src/cli/terminal/paint.ts";
import { renderTable } from "../../../../src/cli/views/table.ts";

test("a table may have more rows than a function can have arguments", () => {
  const rows = Array.from({ length: 200_000 }, (_, at) => at);
  const text = renderTable<number>([{ heading: "N", cell: (row) => row, right: true }], rows, plain);
  expect([text.slice(0, 14), text.slice(-7)]).toEqual(["     N\n     0\n", "\n199999"]);
});
