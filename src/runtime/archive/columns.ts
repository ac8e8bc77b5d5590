/**
 * The columns of a block of cold tasks: what lists, counts and bulk changes must know of each row without reading it. They are part of
 * the block's summary, so a change of the layout needs a new ledger format.
 *
 * They are lists of numbers (`lib/number-columns.ts`) in the order of `columnNames`, followed by two for each indexed field: the kind of
 * each row's value, and the value. A label or an indexed text is its number among the block's texts.
 */
import { chainOf, successorId, timeIn, timeOrderedId, type TaskId } from '../../domain/base/ids.ts';
import type { Task } from '../../domain/base/state.ts';
import { indexOf, type StoredIndexValue } from '../../domain/base/task-index.ts';
import {
  coldLabelsOf,
  coldShapeOf,
  hasSearchedPayload,
  labelKinds,
  type LabelKind,
} from '../../domain/census/listings.ts';
import type { ColdShape } from '../../domain/census/census-model.ts';
import { enteredAtOf, stateLeadsOf } from '../../domain/workflows/runs.ts';
import {
  bytesAt,
  columnAt,
  ColumnDecoder,
  encodeNumberColumns,
  lengthAt,
  numberAt,
  type NumberColumn,
} from '../../lib/number-columns.ts';

const columnNames = [
  /** Its line in `shapeLines`. */
  'shape',
  'ordinal',
  /** How far the ordinal is above that of the first task of its chain. */
  'chainLead',
  'submittedAt',
  /** How far the time in its id is after `submittedAt`. */
  'idLead',
  'enteredAt',
  'changed',
  'hasPayload',
  /** In bytes. It is 0 without a name. */
  'nameLength',
  'nameBytes',
  'labelCount',
  'labels',
  'textLength',
  'textBytes',
  'leadCount',
  'leads',
  /** Lines of JSON: each shape, and last the names of the indexed fields. */
  'shapeLines',
] as const;
export type ColumnName = (typeof columnNames)[number];
const columnNumbers = Object.fromEntries(columnNames.map((name, i) => [name, i])) as Record<
  ColumnName,
  number
>;

/** The kind of each of these values is its place here. */
export const constantValues: readonly StoredIndexValue[] = [null, false, true];
export const valueKinds = { number: 3, text: 4 } as const;

/** Blocks share their parsed lines, of which this many are remembered. */
const LINES_MAX = 10_000;
const parsedLines = new Map<string, unknown>();

/** A label among the texts of a block. */
export function labelText(kind: LabelKind, value: string): string {
  return String.fromCharCode(labelKinds.indexOf(kind)) + value;
}

export function encodeColumns(tasks: readonly Task[]): Uint8Array {
  const [shapes, texts] = [new Map<string, number>(), new Map<string, number>()];
  const shape = tasks.map((task) => shapes.getOrInsert(JSON.stringify(coldShapeOf(task)), shapes.size));
  const numberOf = (text: string): number => texts.getOrInsert(text, texts.size);
  const labels = tasks.map((task) => [...labelsOf(task)].map(numberOf));
  const fields = [...new Set(tasks.flatMap((task) => Object.keys(indexOf(task)?.values ?? {})))].sort();
  const indexed = fields.flatMap((field) => {
    const values = tasks.map((task) => ownValue(indexOf(task)?.values, field));
    const numbers = values.map((each) => (typeof each === 'string' ? numberOf(each) : each));
    // A row without a number repeats one of the others, so that it does not widen the column.
    const filler = numbers.find((each) => typeof each === 'number') ?? 0;
    return [values.map(kindOfValue), numbers.map((each) => (typeof each === 'number' ? each : filler))];
  });
  const leads = tasks.map((task) => stateLeadsOf(task) ?? []);
  const [nameLength, nameBytes] = encodeTexts(tasks.map(({ spec }) => spec.options?.name ?? ''));
  const [textLength, textBytes] = encodeTexts([...texts.keys()]);
  const columns: Record<ColumnName, NumberColumn> = {
    shape,
    ordinal: tasks.map(({ ordinal }) => ordinal),
    chainLead: tasks.map(({ ordinal, spec }) => ordinal - chainOf(spec.id)),
    submittedAt: tasks.map(({ submittedAt }) => submittedAt),
    idLead: tasks.map(({ submittedAt, spec }) => timeIn(spec.id) - Math.floor(submittedAt)),
    enteredAt: tasks.map(enteredAtOf),
    changed: tasks.map(({ changed }) => changed),
    hasPayload: tasks.map((task) => Number(hasSearchedPayload(task))),
    nameLength,
    nameBytes,
    labelCount: labels.map(({ length }) => length),
    labels: labels.flat(),
    textLength,
    textBytes,
    leadCount: leads.map(({ length }) => length),
    leads: leads.flat(),
    shapeLines: Buffer.from([...shapes.keys(), JSON.stringify(fields)].join('\n')),
  };
  return encodeNumberColumns([...columnNames.map((name) => columns[name]), ...indexed]);
}

const lengths = new ColumnDecoder();

export class BlockColumns {
  readonly data: Buffer;
  readonly shapes: readonly ColdShape[];
  readonly fields: readonly string[];
  /** Finding a column reads the header of each one before it, and a scan by `where` would spend a fifth of its time on that. */
  readonly #textsAt: number;
  readonly #fieldsAt: number;

  /** It copies the data, which is usually a small part of a large buffer. */
  constructor(data: Uint8Array) {
    this.data = Buffer.allocUnsafeSlow(data.length);
    this.data.set(data);
    this.#textsAt = columnAt(data, columnNumbers.textLength);
    this.#fieldsAt = columnAt(data, columnNames.length);
    const at = this.at('shapeLines');
    const text = this.data.toString('utf8', bytesAt(at), bytesAt(at) + lengthAt(data, at));
    const lines = text.split('\n').map(parsedLine);
    this.shapes = lines.slice(0, -1) as ColdShape[];
    this.fields = lines.at(-1) as string[];
  }

  /** The offset of a column in `data`. */
  at(name: ColumnName): number {
    return name === 'textLength' ? this.#textsAt : columnAt(this.data, columnNumbers[name]);
  }

  /** The offset of the kinds of a field's values, which the values follow. Null if no row has the field. */
  fieldAt(field: string): number | null {
    const place = this.fields.indexOf(field);
    return place < 0 ? null : columnAt(this.data, 2 * place, this.#fieldsAt);
  }

  numberAt(name: ColumnName, index: number): number {
    return numberAt(this.data, this.at(name), index);
  }

  idAt(index: number, genesis: string): TaskId {
    const at = Math.floor(this.numberAt('submittedAt', index)) + this.numberAt('idLead', index);
    const lead = this.numberAt('chainLead', index);
    const first = { kind: 'task', genesis, ordinal: this.numberAt('ordinal', index) - lead } as const;
    return lead === 0
      ? (timeOrderedId({ ...first, at }) as TaskId)
      : successorId(timeOrderedId({ ...first, at: 0 }) as TaskId, at);
  }

  /** The name of each row, or an empty text. */
  names(): string[] {
    return this.#decodeTexts(this.at('nameLength'));
  }

  texts(): string[] {
    return this.#decodeTexts(this.at('textLength'));
  }

  #decodeTexts(at: number): string[] {
    const { data } = this;
    const [sizes, content] = [lengths.decode(data, at), columnAt(data, 1, at)];
    const [start, size] = [bytesAt(content), lengthAt(data, content)];
    const all = data.toString('utf8', start, start + size);
    const texts: string[] = [];
    for (let i = 0, from = 0; i < lengthAt(data, at); i += 1) {
      const to = from + (sizes[i] as number);
      texts.push(all.length === size ? all.slice(from, to) : data.toString('utf8', start + from, start + to));
      from = to;
    }
    return texts;
  }
}

function labelsOf(task: Task): Set<string> {
  const [values, labels] = [coldLabelsOf(task), new Set<string>()];
  for (const kind of labelKinds)
    for (const value of values[kind]) if (value !== undefined) labels.add(labelText(kind, value));
  return labels;
}

function ownValue(values: Readonly<Record<string, StoredIndexValue>> = {}, field: string): StoredIndexValue {
  return Object.hasOwn(values, field) ? (values[field] ?? null) : null;
}

function kindOfValue(value: StoredIndexValue): number {
  if (typeof value === 'string') return valueKinds.text;
  return typeof value === 'number' ? valueKinds.number : constantValues.indexOf(value);
}

function encodeTexts(texts: readonly string[]): [lengths: number[], bytes: Uint8Array] {
  const encoded = texts.map((text) => Buffer.from(text));
  return [encoded.map(({ length }) => length), Buffer.concat(encoded)];
}

function parsedLine(line: string): unknown {
  if (parsedLines.size >= LINES_MAX) parsedLines.clear();
  return parsedLines.getOrInsertComputed(line, () => JSON.parse(line) as unknown);
}
