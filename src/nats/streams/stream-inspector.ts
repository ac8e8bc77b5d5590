/** Asks the broker about a fleet's streams, and remembers what is wrong with each. */
import { answerTo, type Coroutine } from '../../coroutine.ts';
import type { StreamFault } from '../../domain/health/durability.ts';
import type { ReplicaSet } from '../../domain/health/replicas.ts';
import type { StreamInspection } from '../../ports.ts';
import { isSuperseded } from '../topology/superseded.ts';
import { callApi, isFault, objectAt, type SendRequest } from './jetstream-api.ts';
import { replicationOf, streamFaultOf, type StreamCheck } from './stream-check.ts';
import { replicaSetOf } from './stream-replicas.ts';
import { streamKinds, streamTable, type StreamKind } from './stream-table.ts';

export class StreamInspector {
  readonly #check: Omit<StreamCheck, 'ledger'>;
  readonly #faults = new Map<StreamKind, StreamFault>();

  constructor(check: Omit<StreamCheck, 'ledger'>) {
    this.#check = check;
  }

  /** A stream that the broker does not describe now keeps its last fault, since silence proves nothing. */
  *inspect(request: SendRequest, hasValueStream: boolean): Coroutine<StreamInspection> {
    const { subjects } = this.#check;
    const replicaSets: ReplicaSet[] = [];
    const describe = (kind: StreamKind) =>
      answerTo(callApi.bind(null, request, { verb: `STREAM.INFO.${streamTable[kind].name(subjects)}` }));
    const ledger = yield* describe('ledger');
    // A superseded ledger is reported as one of two ledgers, and its subjects must stay as they are.
    if (ledger.kind === 'answer' && !isSuperseded(objectAt(ledger.body, 'config'))) {
      const check = { ...this.#check, ledger: replicationOf(ledger.body) };
      for (const kind of streamKinds) {
        const isUnused = kind === 'values' && !hasValueStream;
        const info = isUnused ? null : kind === 'ledger' ? ledger : yield* describe(kind);
        const replicaSet = info && replicaSetOf(streamTable[kind].name(subjects), info);
        if (replicaSet !== null) replicaSets.push(replicaSet);
        if (info !== null && info.kind !== 'answer' && !isFault(info, 'streamMissing')) continue;
        const fault = info?.kind === 'answer' ? streamFaultOf(kind, info.body, check) : null;
        if (fault === null) this.#faults.delete(kind);
        else this.#faults.set(kind, fault);
      }
    }
    return { faults: streamKinds.flatMap((kind) => this.#faults.get(kind) ?? []), replicaSets };
  }
}
