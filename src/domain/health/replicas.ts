/** Decides which replicas a stream lacks, and words that for the fleet's health and for `conclave doctor`. */
import type { WorkFinding } from '../base/work-problems.ts';

/** What a stream's leader knows of one of its servers. */
export interface StreamReplica {
  readonly server: string;
  /**
   * `joining`: the stream was assigned to the server, which has not begun to copy it. `unheard`: the leader gives no time for its last
   * answer, so only its lag tells whether it is offline.
   */
  readonly state: 'online' | 'offline' | 'joining' | 'unheard';
  /** How many writes it lacks. */
  readonly lag: number;
  /** For how long the stream's leader has not heard from it, at least. */
  readonly silentMs: number;
}

/** The replicas of one stream, at one moment. */
export interface ReplicaSet {
  readonly stream: string;
  /** As configured. 0 for a stream that does not exist. */
  readonly wanted: number;
  readonly hasLeader: boolean;
  /** The leader included. It is shorter than `wanted` if a server was removed and none could take its place. */
  readonly replicas: readonly StreamReplica[];
  readonly lastSequence: number;
}

export type ReplicaLack =
  | { readonly kind: 'offline' | 'joining' | 'behind'; readonly replica: StreamReplica }
  | { readonly kind: 'leaderless' | 'unassigned'; readonly replica?: undefined };

export interface LackingStream {
  readonly stream: string;
  /** Never empty. */
  readonly lacks: readonly ReplicaLack[];
}

/**
 * Empty if the stream has the replicas that it should have. A write needs only a majority, so under load one server is nearly always
 * a few writes behind. It counts as a replica if it has everything that was written before `earlier`, the previous description.
 */
export function lacksOf(set: ReplicaSet, earlier: ReplicaSet = set): ReplicaLack[] {
  const written = Math.max(0, set.lastSequence - earlier.lastSequence);
  const lacks = set.replicas.flatMap((replica): ReplicaLack | [] => {
    const { state, lag } = replica;
    if (state === 'offline' || state === 'joining') return { kind: state, replica };
    return lag > written ? { kind: state === 'unheard' ? 'offline' : 'behind', replica } : [];
  });
  if (!set.hasLeader) return [{ kind: 'leaderless' }, ...lacks];
  // While a stream moves, it has further servers that are still copying it.
  if (set.replicas.length - lacks.length >= set.wanted) return [];
  return set.replicas.length < set.wanted ? [...lacks, { kind: 'unassigned' }] : lacks;
}

/** Null if there are no streams. Streams that lack the same are named together. */
export function missingReplicas(streams: readonly LackingStream[]): WorkFinding | null {
  const [first] = streams;
  if (first === undefined) return null;
  const byCause = new Map<string, string[]>();
  for (const { stream, lacks } of streams) {
    const cause = lacks.map(causeOf).join(', and ');
    byCause.set(cause, [...(byCause.get(cause) ?? []), stream]);
  }
  const texts = [...byCause].map(
    ([cause, names]) =>
      `${names.length === 1 ? `stream ${names[0]} lacks` : `streams ${names.join(', ')} lack`} a replica: ${cause}`,
  );
  const remedies = new Set(streams.flatMap(({ lacks }) => lacks.map(remedyOf)));
  return {
    subject: first.stream,
    count: streams.length,
    text: texts.join('; '),
    remedy: `${[...remedies].join('; ')}; see "Replace a server" in docs/guides/deploy.md`,
  };
}

function causeOf(lack: ReplicaLack): string {
  switch (lack.kind) {
    case 'offline':
      return `NATS server \`${lack.replica.server}\` is offline`;
    case 'joining':
      return `NATS server \`${lack.replica.server}\` has not begun its copy`;
    case 'behind':
      return `NATS server \`${lack.replica.server}\` is behind`;
    case 'unassigned':
      return 'too few NATS servers are assigned';
    case 'leaderless':
      return 'no NATS server leads, so nothing can be written';
  }
}

function remedyOf(lack: ReplicaLack): string {
  switch (lack.kind) {
    case 'offline':
      return `start \`${lack.replica.server}\`; if it is gone for good, start another server, and run \`nats server cluster peer-remove ${lack.replica.server}\` as a user of the system account`;
    case 'joining':
    case 'behind':
      return `stop no other server until \`${lack.replica.server}\` has caught up; if it does not, check its log, disk and network`;
    case 'unassigned':
      return "add a server to the cluster that has enough storage, and the stream's tags if it has any";
    case 'leaderless':
      return "start a majority of the stream's servers";
  }
}
