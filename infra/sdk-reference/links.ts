/** Links each of the package's types to the section that describes it. */
import { referencePages } from './contents.ts';
import { typeNamed, type TypeDeclaration } from './declarations.ts';
import { views } from './view-contents.ts';

/** Code with links in it. */
export type LinkedCode = readonly (string | { readonly text: string; readonly target: string })[];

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
  SimulationOptions: '../../guides/testing.md#the-simulation',
  SimulatedHost: '../../guides/testing.md#break-something',
  SimulatedWorld: '../../guides/testing.md#break-something',
  FaultRates: '../../guides/testing.md#the-simulation',
};

/** Each is a small part of a section, so a link to that section would promise fields that the type lacks. */
const fragments = new Set(['CancellableOptions', 'ReminderOptions', 'PageFilter']);

const targets = new Map(
  Object.entries(describedElsewhere).map(([name, target]) => [typeNamed(name), target]),
);
for (const { file, sections } of referencePages)
  for (const { heading, types = [] } of sections)
    for (const type of types.filter((name) => !fragments.has(name)).map(typeNamed))
      if (!targets.has(type)) targets.set(type, `${file}#${anchorOf(heading)}`);
for (const { name } of views) targets.set(typeNamed(name), `views.md#${anchorOf(name)}`);

/** Undefined for a type without a section. */
export function targetOf(type: TypeDeclaration): string | undefined {
  return targets.get(type);
}

/** Markdown has no links inside a code span, so the span ends before each link. */
export function inline(code: LinkedCode): string {
  const index = code.findIndex((part) => typeof part !== 'string');
  const link = code[index];
  if (typeof link !== 'object') return spanOf(code.filter((part) => typeof part === 'string').join(''));
  return `${inline(code.slice(0, index))}[\`${link.text}\`](${link.target})${inline(code.slice(index + 1))}`;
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
