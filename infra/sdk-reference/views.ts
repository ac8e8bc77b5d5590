/** The page of the types that reads return. Most are described by the schemas of the wire protocol. */
import { taskStatuses } from '../../src/domain/base/statuses.ts';
import { PreviewSchema } from '../../src/wire/views/views.ts';
import { fieldList, paragraphs } from './blocks.ts';
import { membersOf, typeNamed } from './declarations.ts';
import { anchorOf, inline, type LinkedCode } from './links.ts';
import { views, type View } from './view-contents.ts';

/** The part of JSON Schema that the views use. */
interface Schema {
  readonly type?: string;
  readonly description?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
  readonly enum?: readonly unknown[];
}

/** The builders copy a schema that they wrap, so a view is recognised by its fields. */
const viewsByFields = new Map(
  views.flatMap(({ name, schema }) =>
    schema === undefined ? [] : [[fieldsOf(schema).join(), name] as const],
  ),
);

const previewFields = Object.keys(PreviewSchema.properties).join();
const fillers = new Set(
  'a at began by did has how id if in is it its long many name number of overall ran that the task was what when whether who why'.split(
    ' ',
  ),
);

export function viewsPage(): string {
  return paragraphs(
    '# SDK: Views',
    'The values that reads return. Times are in Unix milliseconds, and a name that ends in `Ms` is a duration. Where a field does not apply, it is absent if it has a `?`, and otherwise null. Braces list the fields of a nested object. An HTTP server describes those at `/docs`, and `conclave schema` prints most of them, as in `conclave schema task.reply`. [Index](../sdk.md).',
    ...views.map((view) => paragraphs(`## ${view.name}`, view.about, listOf(view))),
    '## TaskStatus',
    `One of ${taskStatuses.map((status) => `\`${status}\``).join(', ')}.`,
  );
}

function listOf(view: View): string {
  const { name, schema, types = [name] } = view;
  return schema === undefined ? fieldList([...membersOf(types.map(typeNamed))]) : schemaList(view, schema);
}

/** Fields whose description only repeats their name share the last line. */
function schemaList({ name: view, without = [] }: View, schema: Schema): string {
  const fields = Object.entries(schema.properties ?? {}).filter(([name]) => !without.includes(name));
  const evident = fields.filter(
    ([name, field]) => codeOf(field).length === 0 && isEvident(field.description ?? '', `${view} ${name}`),
  );
  const items = fields
    .filter((each) => !evident.includes(each))
    .map(([name, field]) => {
      const code = codeOf(field);
      const type = code.length === 0 ? '' : ` (${inline(code)})`;
      // A section's introduction is not repeated at each link to it.
      const description = fieldsOf(field).join() === previewFields ? '' : (field.description ?? '');
      return `- **\`${labelOf(name, schema)}\`**${type}${isEvident(description, name) ? '' : `: ${sentenceOf(description)}`}`;
    });
  const names = evident.map(([name]) => `**\`${labelOf(name, schema)}\`**`);
  return [...items, ...(names.length === 0 ? [] : [`- ${names.join(', ')}`])].join('\n');
}

function isEvident(description: string, names: string): boolean {
  const words = withoutImplied(description).toLowerCase().split(' ');
  return words.every((word) => fillers.has(word) || names.toLowerCase().includes(word));
}

/** Empty for a type that the field's meaning implies. */
function codeOf(schema: Schema): LinkedCode {
  if (schema.enum?.join() === taskStatuses.join()) return [{ text: 'TaskStatus', target: '#taskstatus' }];
  if (schema.enum !== undefined) return [schema.enum.map((value) => `'${String(value)}'`).join(' | ')];
  if (schema.items !== undefined) return followed(codeOf(schema.items), '[]');
  const [first, second] = schema.anyOf ?? [];
  if (first !== undefined) return followed(codeOf(first), second?.type === 'null' ? ' | null' : '');
  const fields = fieldsOf(schema);
  const view = viewsByFields.get(fields.join());
  if (view !== undefined) return [{ text: view, target: `#${anchorOf(view)}` }];
  return fields.length === 0 ? [] : [`{ ${fields.map((name) => labelOf(name, schema)).join(', ')} }`];
}

function followed(code: LinkedCode, suffix: string): LinkedCode {
  return code.length === 0 ? code : [...code, suffix];
}

function fieldsOf(schema: Schema): string[] {
  return Object.keys(schema.properties ?? {});
}

function labelOf(name: string, owner: Schema): string {
  return owner.required?.includes(name) === true ? name : `${name}?`;
}

/** Leaves out what the page's introduction says of all fields: their units, and that they are absent where they do not apply. */
function withoutImplied(description: string): string {
  return description
    .replace(/; absent (if (there (are|is|were) none|none( does)?|unknown|it is empty)|before that)$/, '')
    .replace(/(,| in|, in) milliseconds\b(?! since)/, '');
}

/** A schema's description is a phrase in plain text. */
function sentenceOf(description: string): string {
  return withoutImplied(description)
    .replaceAll(/`[^`]*`|[*<]/g, (found) => (found.startsWith('`') ? found : `\\${found}`))
    .replace(/^[a-z](?!\w*[A-Z:])/, (letter) => letter.toUpperCase())
    .replace(/\.?$/, '.');
}
