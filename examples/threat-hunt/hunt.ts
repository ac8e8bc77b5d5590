/**
 * The hunt's client. It has each directory hashed and then matched, and for each finding in the scratch folder submits a
 * quarantine task that needs the fleet's approval. It waits for every outcome and records it.
 */
import type { Fleet, OutcomeView, ProposalView, TaskInput } from 'conclave';
import { isInside } from './quarantine.ts';
import { Submitter } from './submitter.ts';
import {
  capabilityOf,
  readResult,
  type Finding,
  type HashWork,
  type PayloadOf,
  type ResultOf,
  type TaskType,
} from './work.ts';

export interface Verdict {
  readonly finding: Finding;
  readonly status: string;
  readonly approve: number;
  readonly reject: number;
  /** The file's new path, or null if it was not moved. */
  readonly movedTo: string | null;
}

export interface Progress {
  readonly done: number;
  /** The number of tasks known so far. */
  readonly total: number;
}

export interface HuntOptions {
  readonly fleet: Fleet;
  readonly scratch: string;
  readonly onProgress: (progress: Progress) => void;
}

interface Pursued {
  readonly proposal: ProposalView;
  readonly movedTo: string | null;
}

interface Asking {
  readonly key: string;
  readonly target: string;
  readonly approval?: NonNullable<TaskInput['approval']>;
}

interface Asked<T extends TaskType> {
  readonly id: string;
  readonly result: ResultOf<T> | null;
}

/** Quarantine goes ahead of hashing and matching. */
const priorityOf: Readonly<Record<TaskType, number>> = { hash: 5, match: 5, quarantine: 9 };

export class Hunt {
  readonly #options: HuntOptions;
  readonly #submitter: Submitter;
  /** Task id → description, for tasks that have not ended. */
  readonly #open = new Map<string, string>();
  readonly #outcomes = new Map<string, OutcomeView>();
  readonly #verdicts: Verdict[] = [];
  #total = 0;

  constructor(options: HuntOptions) {
    this.#options = options;
    this.#submitter = new Submitter(options.fleet);
  }

  get acknowledged(): ReadonlySet<string> {
    return this.#submitter.acknowledged;
  }

  /** Task → the outcome that this client was given. */
  get outcomes(): ReadonlyMap<string, OutcomeView> {
    return this.#outcomes;
  }

  get verdicts(): readonly Verdict[] {
    return this.#verdicts;
  }

  /** Describes up to `limit` tasks that have not ended. */
  stillOpen(limit: number): string[] {
    return [...this.#open].slice(0, limit).map(([id, what]) => `${id} ${what}`);
  }

  /** Resolves when every task has an outcome and every finding a verdict. */
  async run(works: readonly HashWork[]): Promise<void> {
    // Each unit of work needs a hash task and a match task.
    this.#total = 2 * works.length;
    await Promise.all(works.map((work, index) => this.#search(work, String(index))));
  }

  async #search(work: HashWork, key: string): Promise<void> {
    const hashed = await this.#ask('hash', work, { key, target: work.directory });
    if (hashed.result === null) return;
    const { directory } = work;
    const { files } = hashed.result;
    const matched = await this.#ask('match', { directory, files }, { key, target: directory });
    const findings = matched.result?.findings ?? [];
    await Promise.all(findings.map((finding, index) => this.#pursue(finding, `${key}-${index}`)));
  }

  /** A file in the scratch folder is quarantined if the fleet approves. For any other file, the fleet only votes. */
  async #pursue(finding: Finding, key: string): Promise<void> {
    const { path, label, suspicion } = finding;
    const isOurs = isInside(path, this.#options.scratch);
    const description = `${path} looks like ${label} (by its ${suspicion})`;
    const { proposal, movedTo } = isOurs
      ? await this.#quarantine(finding, { key, description })
      : await this.#opinionOn(finding, description);
    const { status, tally } = proposal;
    const { approve, reject } = tally;
    this.#verdicts.push({ finding, status, approve: approve.count, reject: reject.count, movedTo });
  }

  /** Submits a quarantine task, which runs only after the fleet approves it. */
  async #quarantine(
    finding: Finding,
    { key, description }: { readonly key: string; readonly description: string },
  ): Promise<Pursued> {
    const { fleet } = this.#options;
    this.#total += 1;
    const approval = { type: 'quarantine', description };
    const asked = await this.#ask('quarantine', finding, { key, target: finding.path, approval });
    const { proposal } = await fleet.task(asked.id);
    return { proposal: await fleet.proposal(proposal ?? ''), movedTo: asked.result?.movedTo ?? null };
  }

  /** Holds the same vote without a task attached. */
  async #opinionOn(finding: Finding, description: string): Promise<Pursued> {
    const data = { type: 'quarantine', target: finding.path, payload: finding };
    const { proposal } = await this.#options.fleet.propose({ type: 'quarantine', description, data });
    return { proposal, movedTo: null };
  }

  /** Submits a task and records its outcome. The result is null unless it completed. */
  async #ask<T extends TaskType>(type: T, payload: PayloadOf<T>, how: Asking): Promise<Asked<T>> {
    const { key, target, approval } = how;
    const handle = await this.#submitter.submit({
      type,
      payload,
      priority: priorityOf[type],
      requiredCapabilities: [capabilityOf[type]],
      target: target.slice(-1_024),
      idempotencyKey: `${type}-${key}`,
      ...(approval === undefined ? {} : { approval }),
    });
    const { id } = handle;
    this.#open.set(id, `${type} ${target}`);
    const ended = await handle.outcome();
    this.#open.delete(id);
    this.#outcomes.set(id, ended);
    this.#options.onProgress({ done: this.#outcomes.size, total: this.#total });
    return { id, result: ended.status === 'completed' ? readResult(type, ended.result) : null };
  }
}
