/** The generated parts of docs/reference/values.md: what arrives of each kind of value, and where a copy differs from that. */

const ofTasks = ['payload', 'message', 'result', 'answer'].map((use) => `task ${use}`);
const ofActors = ['answer', 'event'].map((use) => `actor ${use}`);
const json = "with `values: 'json'`";

/** The ways that make each of the two copies. */
const copies = {
  'exact copy': [...ofTasks, ...ofActors, 'actor message'].map((way) => `exact ${way}`),
  'JSON copy': [...[...ofTasks, ...ofActors].map((way) => `JSON ${way}`), 'machine result'],
};

/** The other ways: how the page introduces them, and the way with which it compares them. */
const variants = [
  {
    text: "**A step's result** is an exact copy",
    ways: ['exact task step result', 'exact actor step result'],
    like: 'exact task payload',
  },
  {
    text: `**A step's result ${json}** is a JSON copy`,
    ways: ['JSON task step result', 'JSON actor step result'],
    like: 'JSON task payload',
  },
  { text: "**An actor's state** is an exact copy", ways: ['exact actor state'], like: 'exact task payload' },
  {
    text: `**An actor's state ${json}** is like any other actor's`,
    ways: ['JSON actor state'],
    like: 'exact actor state',
  },
  { text: "**A machine's context** is an exact copy", ways: ['machine state'], like: 'exact task payload' },
  {
    text: `**A machine's input and events, and the arguments of an actor ${json},** are like a machine's context`,
    ways: ['machine payload', 'machine message', 'JSON actor message'],
    like: 'machine state',
  },
  {
    text: "**The result of a machine's promise** is like a machine's context",
    ways: ['machine promise result'],
    like: 'machine state',
  },
  {
    text: '**The result of an AI tool** is an exact copy',
    ways: ['exact task tool result', 'JSON task tool result'],
    like: 'exact task payload',
  },
];

/** Throws if the page describes a way wrongly, or not at all. */
export function valuesText(ways, outcomes): string {
  const cells = new Map(
    ways.map(({ type, use }, i) => [`${type} ${use}`, [...outcomes.values()].map((each) => each[i].cell)]),
  );
  const groups = [...Object.values(copies), ...variants.map((each) => each.ways)];
  for (const [way, found] of cells) {
    const [first] = groups.find((group) => group.includes(way)) ?? [];
    if (found.join() !== cells.get(first)?.join())
      throw new Error(`nothing describes the ${String(way)}: ${found.join(' ')}`);
  }
  const samples = [...outcomes.keys()].map((name) => name.replace('such text as', 'a lone surrogate in'));
  const [exact, plain] = Object.values(copies).map(([way]) => cells.get(way));
  // Samples that arrive alike share a line.
  const linesOf = (textOf) =>
    [...Map.groupBy(samples, (_, i) => textOf(i))].flatMap(([text, alike]) =>
      text === null ? [] : [[alike.join('; '), text]],
    );
  const head = ['kind of value', ...Object.keys(copies).map((copy) => `in the ${copy}`)];
  const table = [head, head.map(() => '-'), ...linesOf((i) => `${exact[i]} | ${plain[i]}`)];
  // The lists below name the table's longest row by its first sample.
  const [longest] = table.map(([names]) => names).toSorted((a, b) => b.length - a.length);
  const shortened = (names) => names.replace(longest, `${longest.split('; ')[0]} and the rest of their row`);
  const items = variants.flatMap(({ text, ways: [way], like }) => {
    const found = cells.get(way);
    const differences = linesOf((i) => {
      if (found[i] === cells.get(like)[i]) return null;
      return found[i].startsWith('`') && found[i] === plain[i] ? 'as in the JSON copy' : found[i];
    });
    return [`- ${text}, except:`, ...differences.map(([names, cell]) => `  - ${shortened(names)}: ${cell}`)];
  });
  return [
    table.map((row) => `| ${row.join(' | ')} |`).join('\n'),
    '### Steps, states and machines',
    items.join('\n'),
  ].join('\n\n');
}
