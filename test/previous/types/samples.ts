/** Sample type arguments, which the declarations of both releases share. The compiler reads this file; nothing runs it. */
import type { AnyStateMachine } from 'xstate';

/** It has members that JSON changes, so that a change to `Stored` or `Exact` shows. */
interface Data<Name> {
  type: Name;
  count: number;
  note?: string;
  at: Date;
  list: (bigint | undefined)[];
  map: Map<string, Set<number>>;
  bytes: Uint8Array;
}

/** By the name of a released type parameter, or else by its position, so that swapped parameters show. */
export interface Samples {
  Answers: { first: Data<'answer'>; second: number };
  Machine: AnyStateMachine;
  Methods: { add(context: never, argument: Data<'argument'>): Promise<Data<'result'>>; clear(): void };
  Results: [Data<'result'>, number];
  Values: 'exact';
  0: Data<'first'>;
  1: Data<'second'>;
  2: Data<'third'>;
  3: Data<'fourth'>;
  4: Data<'fifth'>;
  5: Data<'sixth'>;
  6: Data<'seventh'>;
}
