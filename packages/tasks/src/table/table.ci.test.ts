/** Tables as people save them, read through the task. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, it } from "node:test";
import { gzipSync } from "node:zlib";

import * as fc from "fast-check";
import { strToU8, unzipSync, zipSync } from "fflate";
import writeExcelFile from "write-excel-file/node";

import { run } from "../../test/exercise-task.ts";
import { endsForGood } from "../../test/refusals.ts";
import { temporaryFolder } from "../../test/temporary-folder.ts";
import { dataAnalysisTask } from "../data-analysis.ts";
import { readTable } from "../table.ts";
import { TableError } from "./table-error.ts";
import { openTableFile } from "./table-file.ts";
import { profileTable, readValues } from "./table.ts";

interface Result {
  readonly rows: readonly Record<string, unknown>[];
  readonly warnings: readonly string[];
  readonly detected: unknown;
}

async function analyse(data: string | Buffer, input: object = {}, directory?: string) {
  const task = dataAnalysisTask({ files: { name: "files", setting: "FILES", directory } });
  const source = { base64: Buffer.from(data).toString("base64") };
  return (await run(task, { source, format: "csv", sql: "from data", ...input })) as Result;
}

/** Without DuckDB, and in chunks of any size. */
async function valuesOf(bytes: Buffer, chunkBytes: number, encoding = "utf-8") {
  const chunks = Array.from({ length: Math.ceil(bytes.length / chunkBytes) }, (_, index) =>
    bytes.subarray(index * chunkBytes, (index + 1) * chunkBytes),
  );
  const file = await openTableFile({
    format: "csv",
    bytes: () => chunks,
    options: { encoding },
    nameOf: String,
    signal: new AbortController().signal,
  });
  const table = await profileTable(file);
  const rows = (await Array.fromAsync(readValues(table))).flat();
  return { table, rows: rows.map(({ values }) => values) };
}

const refused = (message: RegExp) => endsForGood("analysis_failed", message);
const column = (result: Result) => result.rows.map((row) => Object.values(row).at(-1));
const lines = (count: number, row: (index: number) => string) =>
  Array.from({ length: count }, (_, index) => `${row(index)}\n`).join("");

describe("a table, however it is saved", () => {
  const aRow = fc.record({
    name: fc.constantFrom<string>(
      "Ann",
      "Müller €",
      'the "best"',
      "Smith, Cid",
      "a;b",
      "two\nlines",
      "#1",
      "NA",
    ),
    cents: fc.option(fc.integer({ min: -99_999_999, max: 99_999_999 })),
    day: fc.date({ min: new Date("1990-01-01"), max: new Date("2060-01-01"), noInvalidDate: true }),
    id: fc.stringMatching(/^\d{1,25}$/),
  });
  const aStyle = fc.record({
    delimiter: fc.constantFrom(",", ";", "\t", "|", ", "),
    lineEnds: fc.subarray(["\n", "\r\n", "\r"], { minLength: 1 }),
    encoding: fc.constantFrom("utf-8", "bom", "utf-16le", "utf-16be", "windows-1252"),
    above: fc.constantFrom("nothing", "sep", "title", "padded title", "details"),
    number: fc.constantFrom("plain", "en-US", "de-DE", "fr-FR", "de-CH"),
    date: fc.constantFrom("sv-SE", "en-US", "en-GB", "de-DE", "ja-JP"),
    missing: fc.constantFrom("", "n/a", "NULL", "-"),
    quotesAll: fc.boolean(),
    endsWithDelimiter: fc.boolean(),
    blank: fc.constantFrom(undefined, "", "  "),
    chunkBytes: fc.constantFrom(3, 7, 65_536),
  });
  type Row = typeof aRow extends fc.Arbitrary<infer Value> ? Value : never;
  type Style = typeof aStyle extends fc.Arbitrary<infer Value> ? Value : never;

  function save(rows: readonly Row[], style: Style): Buffer {
    const { delimiter, lineEnds, encoding } = style;
    const quote = (cell: string) =>
      style.quotesAll || /["\n]/.test(cell) || cell.includes(delimiter.trim() || delimiter)
        ? `"${cell.replaceAll('"', '""')}"`
        : cell;
    const line = (cells: readonly string[]) =>
      cells.map(quote).join(delimiter) + (style.endsWithDelimiter ? delimiter : "");
    const amount = (cents: number) =>
      style.number === "plain"
        ? (cents / 100).toFixed(2)
        : (cents / 100).toLocaleString(style.number, { minimumFractionDigits: 2 });
    const above = {
      nothing: [],
      sep: delimiter.length === 1 ? [`sep=${delimiter}`] : [],
      title: ["Sales report", ""],
      "padded title": [line(["Sales report", "", "", ""]), line(["", "", "", ""])],
      details: [line(["Exported", "2026-01-05"]), line(["By", "Ann"]), ""],
    }[style.above];
    const body = rows.flatMap(({ name, cents, day, id }) => [
      line([
        name,
        cents === null ? style.missing : amount(cents),
        day.toLocaleDateString(style.date, { timeZone: "UTC" }),
        id,
      ]),
      ...(style.blank === undefined ? [] : [style.blank]),
    ]);
    const all = [...above, line(["name", "amount", "day", "id"]), ...body];
    const text = all.map((one, index) => one + lineEnds[index % lineEnds.length]).join("");
    if (encoding === "windows-1252")
      return Buffer.from(
        text.replaceAll("€", "\x80").replaceAll("’", "\x92").replaceAll("\u202F", "\xA0"),
        "latin1",
      );
    if (encoding === "utf-8" || encoding === "bom")
      return Buffer.from(encoding === "bom" ? `\uFEFF${text}` : text);
    const wide = Buffer.from(`\uFEFF${text}`, "utf16le");
    return encoding === "utf-16le" ? wide : wide.swap16();
  }

  it("has the same values", async () => {
    const first = { name: "Zoë", cents: 150, day: new Date("2026-03-25"), id: "007" };
    await fc.assert(
      fc.property(fc.array(aRow, { minLength: 2, maxLength: 8 }), aStyle, async (more, style) => {
        const rows = [first, ...more];

        const encoding = style.encoding === "bom" ? "utf-8" : style.encoding;

        const read = await valuesOf(save(rows, style), style.chunkBytes, encoding);

        assert.deepEqual(
          read.table.columns.map(({ name }) => name),
          ["name", "amount", "day", "id"],
        );
        assert.deepEqual(
          read.rows,
          rows.map(({ name, cents, day, id }) => [
            name,
            cents === null ? null : (cents / 100).toFixed(2),
            day.toISOString().slice(0, 10),
            id,
          ]),
        );
      }),
      { numRuns: 120 },
    );
  });

  it("accounts for every line of any text, or names a line", async () => {
    const aPart = fc.constantFrom("a", "b c", "1", "2.5", "", ",", ",", ";", "\n", "\n", '"', "\t");
    await fc.assert(
      fc.property(fc.array(aPart, { maxLength: 40 }), async (parts) => {
        const text = parts.join("");

        const read = await valuesOf(Buffer.from(text), 65_536).catch((error: unknown) => {
          assert.ok(error instanceof TableError && error.line !== undefined, String(error));
        });

        fc.pre(read !== undefined);
        const { skipRows, hasHeader, names } = read.table.file.layout;
        const digitsOf = (one: string) => one.replaceAll(/[^a-c125]/g, "");
        const below = text.split("\n").slice(skipRows).join("");
        const header = hasHeader ? names.map((name) => name.replace(/^column\d+$|_\d+$/, "")) : [];
        assert.equal(digitsOf([header, read.rows].join()), digitsOf(below));
        const isTold = read.table.warnings.some(({ message }) => message.startsWith("Skipped"));
        assert.ok(isTold || digitsOf(text) === digitsOf(below));
      }),
      { numRuns: 500 },
    );
  });
});

describe("values of a table", () => {
  const cases: readonly (readonly [string, readonly unknown[], (RegExp | undefined)?, object?])[] =
    [
      ["order,n\n1000,1\n#1001,2\n1002,3", [1, 2, 3], /"#1001" on line 3/],
      ["name;price;quantity\nA;9,50;1.200\nB;10,25;7", [1200, 7]],
      ["name;n\nA;1.200\nB;7", [1200, 7], undefined, { decimal: "," }],
      ["name,n\nA,1.200\nB,7", [1.2, 7]],
      ["price\n9,50\n10,25", [9.5, 10.25]],
      ["id\n89490200001234567891\n2", ["89490200001234567891", "2"]],
      ["id\n9007199254740993\n2", ["9007199254740993", 2]],
      ["n\n1234567890123456.78\n2", ["1234567890123456.78", 2]],
      ["n\n0.30000000000000004\n1e+3", [0.30000000000000004, 1000]],
      ["zip\n01234\n98765", ["01234", "98765"]],
      ["zip\n01234\n98765", [1234, 98765], undefined, { types: { zip: "number" } }],
      ["zip\n12345", ["12345"], undefined, { types: { zip: "text" } }],
      ["phone\n+4915112345678\n612 345 678", ["+4915112345678", "612 345 678"]],
      ["host\n192.168.100.200", ["192.168.100.200"]],
      ["version\n1.2.10\n1.3.11", ["1.2.10", "1.3.11"]],
      ["n\n9\n10\nn/a", [9, 10, null]],
      ["n\n9\n-999", [9, null], undefined, { nullValues: ["-999"] }],
      ["country\nNA\nNO", ["NA", "NO"]],
      ["paid\nYes\nno", [true, false]],
      ["n\n9\n#DIV/0!", ["9", "#DIV/0!"], /"#DIV\/0!" on line 3 is not a number/],
      ["n\n$9\n$10", ["$9", "$10"], /"\$9" on line 2 is not a number/],
      ["day\n01/05/2026", ["2026-01-05"], undefined, { dateFormat: "MM/DD/YYYY" }],
      ["day\n01/05/26", ["2026-01-05"], undefined, { dateFormat: "%m/%d/%y" }],
      ["paid,day\n12/25/2026,01/05/2026", ["2026-01-05"]],
      ['day\n5 Jan 2026\n"March 7, 2026"', ["2026-01-05", "2026-03-07"]],
      ["day\n2026-02-28\n2026-02-30", ["2026-02-28", "2026-02-30"], /line 3 is not a date/],
      ["at\n1/25/2026 12:05 AM", ["2026-01-25T00:05:00"]],
      ["at\n2026-01-05T10:00:00+0100", ["2026-01-05T09:00:00.000Z"]],
      ["2025,2026\n1,2", [2]],
      ["1,2\n3,4", [2, 4], /Line 1 looks like data.*csv.hasHeader/],
      ["name,n\nA,1\nEnd of report", [1], undefined, { skipLastRows: 1 }],
      ["name,age,city\nAnn,25,Rome\nBob,30\nCid,35,Oslo", ["Rome", null, "Oslo"]],
      ["name;age;city\r\nAnn;25\r\nBob;30;Rome\r\nCid;35\r\n", [null, "Rome", null]],
      ["name,age,city\rAnn,25,Rome\rBob,30\r", ["Rome", null]],
      ["id,note\n1,late\n2\n3,lost\n", ["late", null, "lost"]],
      [
        "version,name,released,eol\n4.10,W,2004-10-20\n14.04 LTS,T,2014-04-17,2019-04-25\n,Sid,1993-08-16\n",
        [null, "2019-04-25", null],
        /^Column "version" is text/,
      ],
      ["a,b,c,d,\n1,2,3,4,\n5,6,\n", [4, null]],
      ["a,b,c\n1,2,3\n4,5\n6,7", [3, null, null]],
      ["a,b,c,\n1,2,3\n4,5,6\n", [3, 6]],
      ["a,b,c\nx,y\nx,y,z\nx", [null, "z", null], undefined, { padRows: true }],
      [
        "paid\nTRUE\nFALSE\nTrue\nfalse",
        [true, false, true, false],
        undefined,
        { hasHeader: true },
      ],
      ["n;paid\n1;WAHR\n2;FALSCH", ["WAHR", "FALSCH"], /TRUE and FALSE.*csv.types to boolean/],
      ["n;paid\n1;VRAI\n2;FAUX", [true, false], undefined, { types: { paid: "boolean" } }],
      ["x,y\nname,n\nA,1", [1], undefined, { skipRows: 1 }],
      ["n,name\n1, A ", [" A "], undefined, { trim: false }],
      ['n,name\n1,"say \\"hi\\""', ['say "hi"']],
      ["Report\n\nn\n1\n2", [1, 2], /Skipped .*"Report"/],
      [",,\n,name,n\n,A,1", [1]],
      ["a@x.com\nb@x.com", ["a@x.com", "b@x.com"], /Line 1 looks like data/],
      ["Ann,n/a\nBob,5", [null, 5], /Line 1 looks like data/],
      ["name,n", [], /no row follows/],
      ["#TYPE Process\nName\na", ["a"], /Skipped/],
      ["name\nSmith, John", ["Smith, John"], undefined, { delimiter: "\t" }],
      ["version\n1.10\n1.1", ["1.10", "1.1"]],
      ["a,n\nx,1\n\u001A", [1]],
      ["", [], /no header and no rows/, { hasHeader: false }],
      ["name,n", [], /has no rows/, { hasHeader: true }],
      ["name,n\nTotal,0", [], /has no rows/, { skipLastRows: 1 }],
      ["response_time\n46037", [46_037], /"46037" on line 2.* 2026-01-15.*csv.types/],
      ["n,sales_to_date\n1,46037", [46_037], /2026-01-15.*csv.types/],
      ["n,value\n1,2026-01-14\n2,46037\n3,red", ["2026-01-14", "46037", "red"], /2026-01-15/],
      ["x\n46037\n2026-01-16", ["2026-01-15", "2026-01-16"], undefined, { types: { x: "date" } }],
      ["x\n46037.4375", ["2026-01-15T10:30:00"], undefined, { types: { x: "date" } }],
      ["date\n46037", [46_037], undefined, { types: { date: "number" } }],
      ["salary,updates,time_ms\n46037,46037,46037", [46_037]],
      ["paid\n46037\n12", [46_037, 12]],
      ["id,n\n,-\nA,7", [null, 7], /Line 2 may be a row of units/],
      ["id,n\nA,-\nB,7", [null, 7]],
      ["id,n,price\n,-,$\nA,7,1.5", [1.5], undefined, { skipFirstRows: 1 }],
    ];
  for (const [text, expected, warning, csv] of cases) {
    it(`reads ${JSON.stringify(text)} ${JSON.stringify(csv) ?? "without options"}`, async () => {
      const result = await analyse(text, { csv });

      assert.deepEqual(column(result), expected);
      assert.match(result.warnings.join("\n"), warning ?? /^$/);
    });
  }

  const ambiguous: readonly (readonly [string, RegExp])[] = [
    ["name;n\nA;1.200\nB;7", /"1.200" on line 2.* Set csv.decimal/],
    ['name,n\nA,"1,200"\nB,7', /"1,200" on line 2.* Set csv.decimal/],
    ['ids,n\n"1,2",1.200', /"1.200" on line 2.* Set csv.decimal/],
    ["day\n01/05/2026\n02/10/2026", /ambiguous.*csv.dateFormat/],
    ["day\n05/01/26\n25/03/26", /"05\/01\/26".*csv.dateFormat/],
    ["name,n\nA,1\nB,2\nTotal,3", /Line 4 .* total.*csv.skipLastRows/],
    ["Report\n\nemail\na@b.c", /may be a title above line 3.*csv.skipRows/],
    ["name\nSmith, John\nDoe, Jane", /csv.delimiter to a tab/],
    ["Konto;DE12\nZeitraum;Januar\n\nDatum;Betrag\n13.01.2026;1,50", /header on line 4/],
    ["Report,,\nFrom,2026-01-01,\nname,n,price\na,1,2.5", /header on line 3/],
    ["item,n\na,1\nb,2\n,3", /Line 4 .* total/],
    ['price,tags\n1.5,"1,2"', /"1,2" on line 2.*csv.types/],
    ["ordered_on\n46037", /"46037" on line 2.* 2026-01-15.*csv.types/],
    ["n;Lieferdatum\n1;46037,5", /2026-01-15 12:00:00/],
    ["dueDate\n2026-01-14\n46037\n46038", /2026-01-15.*csv.types/],
    ["n,x\n1,2026-01-14\n2,46037", /2026-01-15.*csv.types/],
    ["code\n12E3\n1234", /"12E3" on line 2.*csv.types/],
    ["id,weight\ntext,[kg]\nA,7", /Line 2 may be a row of units/],
    ["item;n\na;1\nb;2\nGesamtergebnis;3\nSource: x;", /Line 4 .* total.* to 2 /],
    ["id,n,price\n,-,$\nA,7,1.5", /Line 2 may be a row of units.*csv.skipFirstRows/],
  ];
  for (const [text, message] of ambiguous) {
    it(`refuses ${JSON.stringify(text)} as ambiguous`, async () => {
      await assert.rejects(analyse(text), refused(message));
    });
  }

  const malformed: readonly (readonly [string | Buffer, RegExp, object?])[] = [
    ["name,n\nAnn,1\nBob,2\nSmith, Cid,3\n", /^Line 4 has 3 values, but line 1 has 2/],
    ["name,n\nAnn,1\nBob\nCid,3\n", /^Line 3 has 1 value/],
    ["name,n,fee\nAnn,100,1\nBob,10", /^Line 3 has 2 values.* may be cut off.*csv.padRows/],
    ["name,n,fee\nAnn,1,1\nBob;2;1,5\n", /^Line 3 .* the delimiter ";".*csv.padRows/],
    ["name,city,n\nAnn,Rome,1\nBob,2\n", /^Line 3 .* "2" does not fit the column "city"/],
    ["name,n,city\nAnn,1,Rome\nBob,Oslo\n", /^Line 3 .* "Oslo" does not fit the column "n"/],
    ["name,n,fee\nBob,2\nAnn,1,\n", /^Line 2 .* does not omit empty values at the end of line 3/],
    ["name,n,fee\nAnn,1\nBob,2\n", /^Line 2 .* No row has a value for every column/],
    ["a,b,c\nx,y,z\nx,two\nlines,z\n", /^Line 3 .* with line 4 it makes one row/],
    ["1,2,3\n4,5\n6,7,8\n", /^Line 2 .* Without a header/],
    ["name,n,fee\nBob,2\nAnn,1,1\n", /^Line 2 has 2 values.* Correct the row/, { padRows: false }],
    ["name,n\nAnn,1\nSmith,Cid,3\n", /^Line 3 has 3 values/, { padRows: true }],
    ["name,city\nAnn,Rome\nSmith,Cid,\n", /^Line 3 has 3 values/],
    ["name,price\nA,9,50\nB,10,25\n", /^Line 2 has 3 values/],
    ['name,n\n"two\nlines",1\n"Bob,2\nCid,3\n', /^Line 4 has a quote that is not closed/],
    ["n\n1\nx\n", /^Line 3 has "x" in column "n"/, { types: { n: "number" } }],
    ["n\n2026\n", /^Line 2 has "2026"/, { types: { n: "date" } }],
    ["", /^The table is empty.*csv.hasHeader/],
    ["\uFEFF \r\n\r\n", /^The table is empty/],
    ["n\n1\n", /csv.types names "m"/, { types: { m: "text" } }],
    [Buffer.from("n\n\xC3\xBC\n\xFC\n", "latin1"), /not valid utf-8.*csv.encoding/],
    [Buffer.from("n\nM\xFCller\n", "latin1"), /not valid utf-8 near "M.ller".*csv.encoding/],
    [Buffer.from("n\n1\xC3", "latin1"), /not valid utf-8.*csv.encoding/],
    [Buffer.from("n\n1\n", "utf16le"), /not valid utf-8.*csv.encoding/],
    ["\uFEFFn\n1\n", /not valid windows-1252/, { encoding: "windows-1252" }],
    [Buffer.from("имя\nЯна\n", "utf16le"), /not valid utf-8.*csv.encoding/],
    ["\uFEFFимя\nЯна\n", /not valid windows-1251/, { encoding: "windows-1251" }],
    [Buffer.from("PK\x03\x04\xFF", "latin1"), /workbook or a ZIP archive/],
  ];
  for (const [text, message, csv] of malformed) {
    it(`refuses ${JSON.stringify(String(text))}`, async () => {
      await assert.rejects(analyse(text, { csv }), refused(message));
    });
  }

  it("says what it detected", async () => {
    const text = "Report\n\nname;price;day\nM\xFCller;9,50;25.03.2026\nB;n/a;\n";

    const { detected, warnings } = await analyse(Buffer.from(text, "latin1"), {
      csv: { encoding: "latin1" },
    });

    assert.deepEqual(detected, {
      encoding: "windows-1252",
      delimiter: ";",
      skipRows: 2,
      hasHeader: true,
      rowCount: 2,
      columns: [
        { name: "name", type: "VARCHAR" },
        { name: "price", type: "DOUBLE", decimal: ",", nullValues: ["n/a"] },
        { name: "day", type: "DATE", dateFormat: "DMY" },
      ],
    });
    assert.match(warnings.join("\n"), /^Skipped .*"Report"/);
  });
});

describe("a large table", () => {
  const START = `name,n,price,day,note\n${lines(9_000, (index) => `N${index},${index},1.5,2026-01-05,`)}`;
  const LAST = "select * from data offset 9000";
  const ends = [
    "A,1,2.5,2026-01-06,",
    "A,0.4,2.5,2026-01-06,",
    "A,007,2.5,2026-01-06,",
    "A,n/a,2.5,2026-01-06,",
    "A,1,1234567890123456.78,2026-01-06,",
    "A,1,2.5,2026-02-30,",
    "A,1,2.5,2026-01-06 10:00,",
    "A,1,2.5,2026-01-06,5",
    " A ,1,2.5,2026-01-06,",
    '"A\r\nB",1,2.5,2026-01-06,\r',
    ",,,,\n  \nA,1,2.5,2026-01-06,",
  ];
  for (const end of ends) {
    it(`reads ${JSON.stringify(end)} at its end as a small one does`, async () => {
      const small = START.split("\n").slice(0, 4).join("\n");

      const large = await analyse(`${START}${end}\n`, { sql: LAST });

      const expected = await analyse(`${small}\n${end}\n`, { sql: "from data offset 3" });
      assert.deepEqual(
        [large.rows, large.warnings.length],
        [expected.rows, expected.warnings.length],
      );
      assert.partialDeepStrictEqual(large.detected, { rowCount: 9_001 });
    });
  }

  for (const end of [
    "A,1,2.5,2026-01-06,,x",
    "A,1,2.5,2026-01-06,,",
    "A,1",
    '"A,1,2.5,2026-01-06,',
  ]) {
    it(`refuses ${JSON.stringify(end)} at its end`, async () => {
      await assert.rejects(analyse(`${START}${end}\n`), refused(/^Line 9002 /));
    });
  }

  for (const end of [",7,2.5,,", "Total,7,2.5,,"]) {
    it(`refuses ${JSON.stringify(end)} at its end as a possible total`, async () => {
      await assert.rejects(analyse(`${START}${end}\n`), refused(/Line 9002 may be a total/));
    });
  }

  it("leaves out its first rows", async () => {
    const { detected } = await analyse(START, { csv: { skipFirstRows: 2 } });

    assert.partialDeepStrictEqual(detected, { rowCount: 8_998 });
  });

  it("is read from a compressed file, and refused if that is cut short", async () => {
    await using tree = await temporaryFolder();
    const packed = gzipSync(`price\n${"1\n".repeat(90_000)}0,4\n`);
    await writeFile(join(tree.path, "a.CSV.GZ"), packed);
    await writeFile(join(tree.path, "cut.csv.gz"), packed.subarray(0, -20));
    const sum = (file: string) =>
      analyse("", { source: { file }, sql: "select sum(price) from data" }, tree.path);

    assert.deepEqual(column(await sum("a.CSV.GZ")), [90_000.4]);
    await assert.rejects(sum("cut.csv.gz"), endsForGood("file_unusable", /decompress/));
  });
});

describe("a long number that a spreadsheet has cut", () => {
  for (const cell of ["4.00638E+12", "4,00638E+12", "5E+11"]) {
    it(`is refused until its column has a type: ${cell}`, async () => {
      const text = `name;ean\nnut;4006381333931\nbolt;${cell}\n`;
      const warningsOf = async (types: object) =>
        (await analyse(text, { csv: { types } })).warnings;

      await assert.rejects(analyse(text), refused(/line 3, .*lost digits.*csv.types/));
      assert.deepEqual(await warningsOf({ ean: "text" }), []);
      assert.deepEqual(await warningsOf({ ean: "number" }), []);
    });
  }

  it("is refused far down in a column of text", async () => {
    const text = `n,id\n${lines(20_000, (index) => `${index},A${index}`)}7,4.00638E+12\n`;

    await assert.rejects(analyse(text), refused(/lost digits/));
  });

  it("is refused in a column that the caller keeps as text, such as that of a job's key", async () => {
    const { warnings } = await readTable({
      format: "csv",
      bytes: () => [Buffer.from("n,key\n1,4006381333931\n2,4.00638E+12\n")],
      options: {},
      nameOf: String,
      textColumns: () => ["key"],
      signal: new AbortController().signal,
    });

    assert.deepEqual(
      warnings.map(({ isAmbiguity }) => isAmbiguity),
      [true],
    );
  });
});

describe("a workbook", () => {
  const day = { value: new Date("2026-01-05T10:20:30Z"), type: Date, format: "m/d/yy h:mm" };
  const orders = [["Orders"], [], ["zip", "price", "at", "paid"], ["01234", 1.234, day, true]];
  const aWorkbook = () =>
    writeExcelFile([
      { sheet: "Orders", data: orders },
      { sheet: "Notes", data: [["note"], ["a, b"]] },
    ]).toBuffer();

  async function changed(change: (xml: string) => string): Promise<Buffer> {
    const parts = unzipSync(await aWorkbook());
    const name = "xl/worksheets/sheet1.xml";
    parts[name] = strToU8(change(Buffer.from(parts[name] ?? []).toString()));
    return Buffer.from(zipSync(parts));
  }

  const ORDERS = { format: "xlsx", csv: { sheet: "Orders" } };

  it("needs a choice among several sheets", async () => {
    const { rows } = await analyse(await aWorkbook(), ORDERS);

    assert.deepEqual(rows, [{ zip: "01234", price: 1.234, at: "2026-01-05T10:20:30", paid: true }]);
    await assert.rejects(
      analyse(await aWorkbook(), { format: "xlsx" }),
      refused(/several sheets: "Orders", "Notes". Set csv.sheet/),
    );
  });

  it("gives the sheet that is asked for", async () => {
    const ask = async (sheet: string) =>
      analyse(await aWorkbook(), { format: "xlsx", csv: { sheet } });

    assert.partialDeepStrictEqual(await ask("Notes"), { rows: [{ note: "a, b" }], warnings: [] });
    await assert.rejects(ask("Other"), refused(/no sheet "Other", only "Orders", "Notes"/));
  });

  it("names the option for text cells with a decimal comma", async () => {
    const data = [["price"], ["39,95"], ["1149,5"]];
    const workbook = await writeExcelFile([{ sheet: "Prices", data }]).toBuffer();

    const { warnings } = await analyse(workbook, { format: "xlsx" });
    const asked = await analyse(workbook, { format: "xlsx", csv: { decimal: "," } });

    assert.match(warnings.join("\n"), /"39,95".*csv.decimal/);
    assert.deepEqual([column(asked), asked.warnings], [[39.95, 1149.5], []]);
  });

  it("is refused if the comma of a text cell can separate decimals or thousands", async () => {
    const read = async (cells: readonly string[], csv: object = {}) => {
      const data = [["price"], ...cells.map((cell) => [cell])];
      const workbook = await writeExcelFile([{ sheet: "Prices", data }]).toBuffer();
      return column(await analyse(workbook, { format: "xlsx", csv }));
    };

    await assert.rejects(read(["1,250", "7"]), refused(/"1,250".*csv.decimal/));
    assert.deepEqual(await read(["1,250", "7"], { decimal: "," }), [1.25, 7]);
    assert.deepEqual(await read(["1,250", "2,000.50"]), [1_250, 2_000.5]);
  });

  it("shows errors, and refuses formulas without a value", async () => {
    const price = /<c r="B4".*?<\/c>/;
    const error = await changed((xml) => xml.replace(price, '<c r="B4" t="e"><v>#REF!</v></c>'));
    const formula = await changed((xml) => xml.replace(price, '<c r="B4"><f>1+1</f><v></v></c>'));

    assert.equal((await analyse(error, ORDERS)).rows[0]?.["price"], "#REF!");
    await assert.rejects(analyse(formula, ORDERS), refused(/formulas without saved values/));
  });
});

describe("JSON data", () => {
  const read = async (data: string | Buffer, sql = "from data") =>
    (await analyse(data, { format: "json", sql })).rows;

  it("may have a byte order mark, or the encoding that the option names", async () => {
    const text = '\uFEFF[{"a":"ü"}]';
    const wide = Buffer.from(text, "utf16le");

    const { rows } = await analyse(wide, { format: "json", csv: { encoding: "utf-16le" } });

    assert.deepEqual([rows, await read(text)], [[{ a: "ü" }], [{ a: "ü" }]]);
    await assert.rejects(read(wide), refused(/not valid utf-8.*csv.encoding/));
  });

  it("keeps long integers and short dates at any depth", async () => {
    const text =
      '{"id":89490200001234567891,"in":[{"id":89490200001234567892,"n":1.5}],"day":"05-01-26","at":"2026-01-05T10:00:00+01:00"}';

    assert.deepEqual(await read(text), [
      {
        id: "89490200001234567891",
        in: [{ id: "89490200001234567892", n: 1.5 }],
        day: "05-01-26",
        at: "2026-01-05T09:00:00.000Z",
      },
    ]);
  });

  it("has a warning if it is empty", async () => {
    assert.deepEqual((await analyse("[]", { format: "json" })).warnings, [
      "The table has no rows.",
    ]);
  });

  it("has the types of all its rows", async () => {
    const text = `${'{"n":1}\n'.repeat(30_000)}{"n":0.5,"late":1}\n`;

    assert.deepEqual(await read(text, "select sum(n) as n, sum(late) as late from data"), [
      { n: 30_000.5, late: 1 },
    ]);
  });
});
