/** The views of limits. Their cost grows with running tasks and active groups, not with the backlog. */
import type { FleetLimit } from '../../../domain/limits/limits-model.ts';
import { capacityAtIn, isExceededBy, startedIn } from '../../../domain/limits/limits.ts';
import { RunningCounts } from '../../../domain/limits/running-counts.ts';
import { costOf, EVERYTHING, isGroupScope, isKindScope, kindScopeOf } from '../../../domain/limits/scopes.ts';
import type { Task } from '../../../domain/base/state.ts';
import {
  GROUPS_SHOWN,
  type GroupUse,
  type LimitsView,
  type LimitView,
} from '../../../wire/messages/limits.ts';
import type { Catalog } from '../indexes/catalog.ts';

interface Backlog {
  readonly waiting: number;
  readonly oldest: Task | undefined;
}

export class LimitViews {
  readonly #catalog: Catalog;
  readonly #now: number;
  readonly #running: RunningCounts;
  #groupsByKind: Map<string, Set<string>> | null = null;

  /** Valid until the state changes. `now` is ledger time. */
  constructor(catalog: Catalog, now: number) {
    this.#catalog = catalog;
    this.#now = now;
    this.#running = new RunningCounts(catalog.state);
  }

  all(): LimitsView {
    const { limits, pauses } = this.#catalog.state;
    return {
      limits: Array.from(limits.values(), (limit) => this.of(limit)),
      pauses: Array.from(pauses.keys(), (name) => ({ name, waiting: this.#waitingIn(name) })),
    };
  }

  of(limit: FleetLimit): LimitView {
    const { name, running, rate, since, by = null, reason = null } = limit;
    const rule = {
      name,
      running,
      starts: rate?.starts ?? null,
      perMs: rate?.perMs ?? null,
      ...(rate?.counts !== undefined && { counts: rate.counts }),
      since,
      by,
      reason,
    };
    if (isKindScope(name)) return { ...rule, ...this.#useOfKind(limit) };
    const use = this.#useOf(limit, name);
    return { ...rule, ...use, held: use.isFull ? use.waiting : 0, groups: null };
  }

  #useOf(limit: FleetLimit, name: string): GroupUse {
    const { waiting, oldest } = this.#backlogOf(name);
    const active = this.#running.in(name);
    const isExceeded = oldest !== undefined && isExceededBy(limit, oldest.spec);
    const cost = oldest === undefined ? 1 : costOf(oldest.spec);
    const fitsAt = capacityAtIn(limit, name, this.#now, cost);
    const roomAt = !isExceeded && fitsAt > this.#now ? fitsAt : null;
    const isFull = isExceeded || roomAt !== null || active >= (limit.running ?? Infinity);
    return { name, active, started: startedIn(limit, name, this.#now), waiting, isFull, roomAt };
  }

  #useOfKind(limit: FleetLimit) {
    const sums = { active: 0, started: 0, waiting: 0, held: 0 };
    const groups = { total: 0, full: 0, top: [] as GroupUse[] };
    let roomAt: number | null = null;
    for (const name of this.#groupsUnder(limit)) {
      const use = this.#useOf(limit, name);
      if (use.active + use.started + use.waiting === 0) continue;
      sums.active += use.active;
      sums.started += use.started;
      sums.waiting += use.waiting;
      sums.held += use.isFull ? use.waiting : 0;
      groups.total += 1;
      groups.full += use.isFull ? 1 : 0;
      if (use.roomAt !== null) roomAt = Math.min(roomAt ?? Infinity, use.roomAt);
      addToTop(groups.top, use);
    }
    return { ...sums, isFull: groups.full > 0, roomAt, groups };
  }

  *#groupsUnder({ name, windows }: FleetLimit): Iterable<string> {
    const busy = this.#busyGroups(name);
    yield* busy;
    for (const group of windows.keys()) if (!busy.has(group)) yield group;
  }

  /** The groups of this kind that have a pending or running task. */
  #busyGroups(kindScope: string): ReadonlySet<string> {
    if (this.#groupsByKind === null) {
      this.#groupsByKind = new Map();
      for (const names of [this.#catalog.pendingByGroup.keys(), this.#running.all.keys()])
        for (const name of names)
          if (isGroupScope(name))
            this.#groupsByKind.getOrInsertComputed(kindScopeOf(name), () => new Set()).add(name);
    }
    return this.#groupsByKind.get(kindScope) ?? new Set();
  }

  #waitingIn(scope: string): number {
    if (!isKindScope(scope)) return this.#backlogOf(scope).waiting;
    let waiting = 0;
    for (const group of this.#busyGroups(scope)) waiting += this.#backlogOf(group).waiting;
    return waiting;
  }

  #backlogOf(scope: string): Backlog {
    if (isGroupScope(scope)) {
      const tasks = this.#catalog.pendingByGroup.get(scope);
      return { waiting: tasks?.size ?? 0, oldest: tasks?.values().next().value };
    }
    const name = scope.slice(scope.indexOf(':') + 1);
    const filter =
      scope === EVERYTHING ? {} : scope.startsWith('type:') ? { type: name } : { capability: name };
    const { total, items } = this.#catalog.tasks(
      { ...filter, status: 'pending' },
      { skip: 0, take: 1, order: 'oldest' },
    );
    return { waiting: total ?? 0, oldest: items[0] };
  }
}

/** Keeps `top` sorted and short, without sorting all groups. */
function addToTop(top: GroupUse[], use: GroupUse): void {
  const place = top.findLastIndex((other) => !isBusier(use, other)) + 1;
  if (place >= GROUPS_SHOWN) return;
  top.splice(place, 0, use);
  top.length = Math.min(top.length, GROUPS_SHOWN);
}

function isBusier(a: GroupUse, b: GroupUse): boolean {
  const lead =
    Number(a.isFull) - Number(b.isFull) ||
    a.waiting - b.waiting ||
    a.active - b.active ||
    a.started - b.started;
  return lead === 0 ? a.name < b.name : lead > 0;
}
