/** Style sheet of the audit report, for screens and paper. No meaning depends on colour alone. */
export const reportStyle = `
:root { --ink: #1d2430; --quiet: #596273; --rule: #d9dde4; --shade: #f2f3f6;
  --good: #1a7036; --limited: #8a5a00; --bad: #b3222b; }
* { box-sizing: border-box; }
body { max-width: 62rem; margin: 0 auto; padding: 1rem 1.25rem 3rem; background: #fff; color: var(--ink);
  font: 15px/1.45 system-ui, sans-serif; overflow-wrap: anywhere; }
header { padding: .8rem 1.1rem; border: 1px solid var(--tone); border-left-width: .5rem; border-radius: 4px; }
header.good { --tone: var(--good); background: #eef8f0; }
header.limited { --tone: var(--limited); background: #fff8e6; }
header.bad { --tone: var(--bad); background: #fdecec; }
h1 { margin: 0; color: var(--tone); font-size: 1.7em; }
#verdict { margin: .2rem 0; font-size: 1.15em; }
h2 { margin: 2rem 0 .5rem; padding-bottom: .15rem; border-bottom: 2px solid var(--ink); font-size: 1.25em; }
h3 { margin: 1.2rem 0 .3rem; font-size: 1.05em; }
p, ul { margin: .5rem 0; }
ul { padding-left: 1.2rem; }
a { color: #1f55b0; }
nav { display: flex; flex-wrap: wrap; gap: .2rem 1.1rem; margin-top: .9rem; }
code { font: .87em ui-monospace, monospace; }
time { white-space: nowrap; font-variant-numeric: tabular-nums; }
dl { display: grid; grid-template-columns: 8em minmax(0, 1fr); gap: .3rem .5rem; margin: .6rem 0 1rem; }
#answers dl { grid-template-columns: 10.5em minmax(0, 1fr); }
dt, .quiet { color: var(--quiet); }
dd { margin: 0; }
blockquote, .omission { margin: .6rem 0; padding: .4rem .8rem; border-left: 3px solid var(--limited);
  background: var(--shade); }
blockquote { border-color: var(--bad); }
.held { color: var(--good); }
.tag { padding: 0 .4em; border: 1px solid; border-radius: 3px; color: var(--bad); font-weight: 600; }
.wide { overflow-x: auto; }
table { width: 100%; min-width: 44rem; border-collapse: collapse; table-layout: fixed; font-size: .93em; }
th, td { padding: .25rem .5rem; border-bottom: 1px solid var(--rule); text-align: left; vertical-align: top; }
thead th { border-bottom-color: var(--quiet); color: var(--quiet); font-weight: 600; }
tbody th { padding-top: .5rem; background: var(--shade); font-weight: normal; }
tbody th h3 { display: inline; }
tbody th p { margin: .15rem 0 0; }
.events, .failovers, .alarms, .acknowledgements { --first: 12.5em; }
thead th:first-child { width: var(--first, auto); }
.events thead th:nth-child(3), .acknowledgements thead th:nth-child(2), .alarms thead th:nth-child(2) { width: 14%; }
.events thead th:nth-child(4) { width: 18%; }
.events thead th:nth-child(5) { width: 16%; }
.failovers thead th:nth-child(n + 4) { width: 11.5%; }
.members thead th:nth-child(3), .unchanged thead th:nth-child(3) { width: 38%; }
.members :is(th, td):nth-child(4) { width: 12%; text-align: right; }
.recovery { --first: 11%; }
.recovery thead th:nth-child(3), .recovery thead th:nth-child(4) { width: 12em; }
.recovery thead th:nth-child(6) { width: 26%; }
.laws { --first: 42%; }
.laws thead th:nth-child(3) { width: 26%; }
@page { margin: 16mm 14mm;
  @bottom-right { content: "Page " counter(page) " of " counter(pages); font: 8pt sans-serif; } }
@media print {
  body { max-width: none; padding: 0; font-size: 9pt; }
  nav, header a, #answers a { display: none; }
  a { color: inherit; text-decoration: none; }
  .wide { overflow: visible; }
  table { min-width: 0; }
  tbody th { border-top: 1px solid var(--quiet); }
  h2, h3, p:has(+ .wide), tr:has(> th) { break-after: avoid; }
  header, tr, li, dl, blockquote { break-inside: avoid; }
}
`;
