/** The report's stylesheet. Everything that a colour conveys is also available as text. */
export const STYLE = `
:root { color-scheme: light dark; --fg: light-dark(#1b1f24, #e4e8ed); --rule: light-dark(#d5dae0, #38424d); }
body { max-width: 1400px; margin: 0 auto; padding: 1rem; font: 15px/1.5 system-ui, sans-serif; color: var(--fg); overflow-wrap: anywhere; }
code, table { font-size: 13px; }
small, .row > span { color: light-dark(#57606a, #9aa5b1); font-size: 13px; }
.valid { color: light-dark(#17783a, #4cc27a); } .anomaly { color: light-dark(#c21b29, #ff7b85); } .unknown { color: light-dark(#8a5a00, #e5b04a); }
article { border-left: 3px solid #d1202f; padding-left: .8rem; margin: 1rem 0; }
.scroll { overflow-x: auto; }
table { border-collapse: collapse; } th, td { text-align: left; vertical-align: top; padding: .15rem .8rem .15rem 0; border-bottom: 1px solid var(--rule); min-width: 4.5rem; }
.row { display: grid; grid-template-columns: 8rem minmax(0, 1fr); margin: 3px 0; border-top: 1px solid var(--rule); }
.row > svg { width: 100%; }
text { font-size: 11px; fill: var(--fg); } line { stroke: var(--rule); }
path { fill: none; stroke: #3a7fc4; stroke-width: 3; stroke-linecap: round; vector-effect: non-scaling-stroke; }
.key { border-bottom: 4px solid; }
.ok { fill: #3a7fc4; border-color: #3a7fc4; } .fail { fill: #d98a00; border-color: #d98a00; } .info { fill: #b04a9b; border-color: #b04a9b; }
.hit { stroke: #d1202f; stroke-width: 3; border-color: #d1202f; }
.fault { fill: #7a5cc299; } .leader { fill: #2f9e6299; } .candidate { fill: #f2c14e99; } .follower { fill: #a3abb544; } .frozen { fill: #8fd0ea99; } .down { fill: #a3abb5; }
`;
