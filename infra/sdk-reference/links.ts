/** Links each of the package's types to the section that describes it. */
import { referencePages } from './contents.ts';
import { publicNameOf, typeNamed, type TypeDeclaration } from './declarations.ts';
import type { LinkedCode } from './type-text.ts';

export const OTHER_TYPES = 'types.md';

/** Types that a handwritten page describes. */
const describedElsewhere = {
  Settings: '../limits.md#settings',
  GivenSettings: '../limits.md#settings',
  ErrorCode: '../errors.md',
  EventKind: '../events.md',
  EventPattern: '../events.md',
  LedgerEvent: '../../internals/design.md#ledger-rules',
  Mark: '../glossary.md#tasks',
  StandardSchema: '../sdk.md#schemas',
  Stored: '../values.md#what-survives-where',
  Exact: '../values.md#exact-values',
  SimulationOptions: '../testing.md#simulatefleetoptions',
  SimulatedHost: '../testing.md#hosts',
  SimulatedWorld: '../testing.md#lower-level-exports',
  FaultRates: '../testing.md#fault-rates',
};

/** Each is a small part of a section, so a link to that section would promise fields that the type lacks. */
const fragments = new Set(['CancellableOptions', 'ReminderOptions', 'PageFilter']);

/** Lives for one generation of the pages. */
export class TypeLinks {
  /** The types that were linked to the page of other types, which must therefore describe them. */
  readonly others = new Set<TypeDeclaration>();
  readonly #targets = new Map(
    Object.entries(describedElsewhere).map(([name, target]) => [typeNamed(name), target]),
  );

  constructor() {
    for (const { file, sections } of referencePages)
      for (const { heading, types = [] } of sections)
        for (const type of types.filter((name) => !fragments.has(name)).map(typeNamed))
          if (!this.#targets.has(type)) this.#targets.set(type, `${file}#${anchorOf(heading)}`);
  }

  to(type: TypeDeclaration): string {
    const name = publicNameOf(type);
    const target = this.#targets.get(type);
    if (target === undefined) this.others.add(type);
    return `[\`${name}\`](${target ?? `${OTHER_TYPES}#${anchorOf(name)}`})`;
  }

  /** Markdown has no links inside a code span, so the span ends before each link. */
  inline(code: LinkedCode): string {
    const index = code.findIndex((part) => typeof part !== 'string');
    const type = code[index];
    if (typeof type !== 'object') return spanOf(code.filter((part) => typeof part === 'string').join(''));
    return `${this.inline(code.slice(0, index))}${this.to(type)}${this.inline(code.slice(index + 1))}`;
  }

  /** The line of links that follows a code block. */
  below(lines: readonly LinkedCode[]): string {
    const types = new Set(lines.flat().filter((part) => typeof part !== 'string'));
    return types.size === 0 ? '' : `Types: ${[...types].map((type) => this.to(type)).join(', ')}.`;
  }
}

/** As GitHub makes it from a heading. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\w -]/g, '')
    .replaceAll(' ', '-');
}

function spanOf(text: string): string {
  return text.replace(/\S(.*\S)?/, (code) => (code.includes('`') ? `\`\` ${code} \`\`` : `\`${code}\``));
}
