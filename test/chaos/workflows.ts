/** Checks the ledger's record of the workflows that `test/support/agent-process.mjs` runs. A workflow is forgotten when it ends. */
import type { EventOf, LedgerEvent } from '../../src/domain/base/events.ts';
import { isLargeValue } from '../../src/domain/base/stored-value.ts';
import { fromJsonText } from '../../src/wire/encoding/json-text.ts';
import { Finding, type Check } from './finding.ts';

/** What a client sends to each workflow, in this order. */
export const NOTES = [1, 2];
const CHILDREN = 3;

interface WorkflowRecord {
  readonly mark: unknown;
  readonly isSaga: boolean;
  /** It has large values. */
  readonly isArchive: boolean;
  readonly steps: Map<string, unknown>;
  readonly read: Set<number>;
  readonly children: Set<string>;
}

export class Workflows {
  readonly #open = new Map<string, WorkflowRecord>();
  readonly #steps = new Finding('steps that were saved twice');
  readonly #messages = new Finding('messages that were read twice');
  readonly #children = new Finding('children that were submitted twice');
  readonly #results = new Finding('workflows whose result differs from their steps, children and messages');
  readonly #sagas = new Finding('sagas that paid twice, changed their winner, or did not clean up');
  readonly #values = new Finding('workflows whose values did not read back as they were written');
  completed = 0;
  archives = 0;
  movedOut = 0;

  event(event: LedgerEvent): void {
    if (event.type === 'task.submitted') this.#submitted(event);
    if (event.type === 'task.saved') this.#saved(event);
    if (event.type === 'task.completed') this.#completed(event);
    if (event.type === 'task.cancelled') this.#sagaEnded(event.id);
    if (event.type === 'segments.written') this.movedOut += event.tasks.length;
    if (event.type === 'task.failed' && event.error.code === 'LEDGER_BROKEN')
      this.#values.note(`task ${event.id}: ${event.error.message}`);
  }

  checks(): readonly Check[] {
    return [this.#steps, this.#messages, this.#children, this.#results, this.#sagas, this.#values].map(
      (finding) => finding.check(),
    );
  }

  #submitted({ task: { id, type, payload, parent } }: EventOf<'task.submitted'>): void {
    if (type === 'workflow') {
      const { mark, isSaga = false } = fromJsonText(payload) as { mark: unknown; isSaga?: boolean };
      this.#open.set(id, {
        mark,
        isSaga,
        isArchive: isLargeValue(payload),
        steps: new Map(),
        read: new Set(),
        children: new Set(),
      });
    }
    if (parent === undefined) return;
    const children = this.#open.get(parent.id)?.children;
    if (children?.has(parent.key) !== false) this.#children.note(`task ${parent.id}: ${parent.key}`);
    children?.add(parent.key);
  }

  #saved({ id, values = [], read = [] }: EventOf<'task.saved'>): void {
    const record = this.#open.get(id);
    if (record === undefined) return;
    for (const { name, value } of values.filter(({ kind }) => kind === 'step')) {
      if (record.steps.has(name)) this.#steps.note(`task ${id}: ${name}`);
      record.steps.set(name, fromJsonText(value));
    }
    for (const number of read) {
      if (record.read.has(number)) this.#messages.note(`task ${id}: message ${number}`);
      record.read.add(number);
    }
  }

  /** A cancelled saga has no result, and its last step is saved before the report that ends it. */
  #sagaEnded(id: string, result?: unknown): void {
    const steps = this.#open.get(id)?.steps;
    this.#open.delete(id);
    if (steps === undefined || steps.size === 0) return;
    const isAsNoted = result === undefined || JSON.stringify(result) === JSON.stringify(steps.get('noted'));
    if (!isAsNoted || !steps.has('release') || (steps.has('card') && steps.has('wallet')))
      this.#sagas.note(`task ${id}: ${JSON.stringify([result, ...steps])}`);
  }

  #completed({ id, result }: EventOf<'task.completed'>): void {
    const record = this.#open.get(id);
    if (record === undefined) return;
    this.completed += 1;
    if (record.isSaga) {
      this.#sagaEnded(id, fromJsonText(result));
      return;
    }
    this.#open.delete(id);
    if (record.isArchive) {
      this.archives += 1;
      if ((fromJsonText(result) as { isIntact?: boolean }).isIntact !== true) this.#values.note(`task ${id}`);
      return;
    }
    const { mark, steps } = record;
    const draw = steps.get('draw');
    const children = Array.from({ length: CHILDREN }, (_, child) => ({ mark, draw, child }));
    const found = JSON.stringify(fromJsonText(result));
    if (found !== JSON.stringify({ mark, draw, children, notes: NOTES }))
      this.#results.note(`task ${id}: ${found}`);
  }
}
