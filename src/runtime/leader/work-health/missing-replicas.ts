/**
 * Finds the streams that have lacked a replica for a minute. Each server has its own minute, so a rolling restart does not degrade
 * the fleet, even if no poll sees all servers at once.
 */
import type { WorkFinding } from '../../../domain/base/work-problems.ts';
import {
  lacksOf,
  missingReplicas,
  type LackingStream,
  type ReplicaLack,
  type ReplicaSet,
} from '../../../domain/health/replicas.ts';

const LACK_MS = 60_000;

interface TimedLack {
  readonly lack: ReplicaLack;
  readonly since: number;
}

interface Observation {
  readonly set: ReplicaSet;
  readonly at: number;
  readonly lacks: readonly TimedLack[];
}

export class MissingReplicas {
  /** The latest answer of each stream's leader. It stands until the next, since nobody else knows whether a replica is back. */
  readonly #led = new Map<string, Observation>();
  /** The streams that have had no leader since then. */
  readonly #leaderless = new Map<string, Observation>();

  observe(set: ReplicaSet, at: number): void {
    if (set.hasLeader) this.#leaderless.delete(set.stream);
    const observations = set.hasLeader ? this.#led : this.#leaderless;
    const earlier = observations.get(set.stream);
    const before = earlier?.lacks ?? [];
    const found = lacksOf(set, earlier?.set);
    // A lack that has vanished although its server is not back goes on in another form: the server was removed, and its place is
    // vacant, or its successor is catching up. The new lack takes over its time, so the fleet is not healthy in between.
    const vanished = before.filter(
      ({ lack }) =>
        !found.some((each) => isSame(each, lack)) &&
        !set.replicas.some(({ server }) => server === lack.replica?.server),
    );
    const lacks = found.map((lack) => {
      const same = before.filter((each) => isSame(each.lack, lack));
      const times = (same.length > 0 ? same : vanished).map(({ since }) => since);
      // The silence dates the lack for a leader of the fleet that was elected after it began.
      return { lack, since: Math.min(at - (lack.replica?.silentMs ?? 0), ...times) };
    });
    observations.set(set.stream, { set, at, lacks });
  }

  get finding(): WorkFinding | null {
    const overdue = new Map<string, LackingStream>();
    for (const [stream, { at, lacks }] of [...this.#led, ...this.#leaderless])
      if (lacks.some(({ since }) => at - since >= LACK_MS))
        overdue.set(stream, { stream, lacks: lacks.map(({ lack }) => lack) });
    return missingReplicas([...overdue.values()]);
  }
}

function isSame(one: ReplicaLack, other: ReplicaLack): boolean {
  return (one.replica?.server ?? one.kind) === (other.replica?.server ?? other.kind);
}
