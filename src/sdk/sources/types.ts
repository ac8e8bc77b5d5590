/** The types of `defineSource`. */
import type { AnnouncedSource } from '../../domain/base/source.ts';
import type { NatsConnection } from '../../nats/connection/client.ts';
import type { OpenStream, WantedStream } from '../../ports.ts';
import type { Log } from '../../runtime/messaging/log.ts';
import type { Recipient } from '../steps/steps.ts';
import type { TaskInput } from '../tasks/task.ts';
import type { TaskHandler } from '../definition/binding.ts';

/** A message of the stream, as `route` gets it. */
export interface SourceMessage {
  /** The subject to which it was published. */
  readonly subject: string;
  /** Its sequence in the stream. */
  readonly sequence: number;
  /** When the stream stored it, in Unix milliseconds. */
  readonly time: number;
  /** The first value of each header. */
  readonly headers: Readonly<Record<string, string>>;
  /** Its body. */
  readonly data: Uint8Array;
  /** The body as UTF-8. */
  readonly text: () => string;
  /** The body as JSON. Throws if it is not JSON. Nothing checks it against `Value`. */
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- the caller names the type, as with the NATS client
  readonly json: <Value = unknown>() => Value;
}

/** A task to submit, or a message to send. `to` is a recipient as in `context.send`, and may have `orStart`. */
export type RouteItem =
  | { readonly task: TaskInput }
  | {
      readonly to: Recipient;
      readonly message: unknown;
      /** Strings that travel with the message, such as a tenant. */
      readonly carried?: Readonly<Record<string, string | undefined>> | undefined;
    };

/** The options of `defineSource`. */
export interface SourceOptions {
  /** The name of a JetStream stream with `limits` retention. */
  readonly stream: string;
  /** The subjects to read, with wildcards. A change applies from the stored position. Default: all. */
  readonly subjects?: readonly string[] | undefined;
  /** Where to begin while the fleet has no position for this name. Default `first`. */
  readonly from?: 'first' | 'new' | undefined;
  /** What to do if the stream has removed sequences before they were read, as a KV bucket does. Default `stop`. */
  readonly gaps?: 'stop' | 'skip' | undefined;
  /**
   * The version of this definition. Once it has run the source, no lower version does, unless the two differ only by added `subjects`. A
   * version that only adds subjects takes over at once. Default 1.
   */
  readonly version?: number | undefined;
  /**
   * Maps a message of the stream to tasks to submit and messages to send. It must be pure and synchronous, since it may run more than
   * once. If it throws, the message is refused.
   */
  readonly route: (message: SourceMessage) => readonly RouteItem[] | RouteItem | null | undefined;
}

/** The options of a source's `handle`. */
export interface SourceHandleOptions {
  /**
   * An open connection over which to read the stream, from version 2 or 3 of the NATS client. Conclave never closes it. Default: the
   * agent's.
   */
  readonly connection?: NatsConnection | undefined;
  /** The stream's JetStream domain. Default: the agent's on its own connection, and none with `connection`. */
  readonly jetstreamDomain?: string | undefined;
}

/** The result of `defineSource`. */
export interface SourceType {
  /** The name under which its position is stored, and the type of its task. */
  readonly name: string;
  /** Builds a handler for the `tasks` option of `joinFleet`. Throws `INVALID`. */
  readonly handle: (options?: SourceHandleOptions) => TaskHandler;
}

export interface SourceDefinition
  extends AnnouncedSource, WantedStream, Pick<SourceOptions, 'route' | 'gaps'> {
  readonly from: 'first' | 'new';
}

/** What an agent provides to its sources. */
export interface SourceHost {
  readonly openStream: OpenStream;
  readonly fleet: string;
  readonly hasBaggage: boolean;
  readonly log: Log;
  /** Tells the fleet that this agent no longer has the source. */
  readonly withdraw: (name: string) => void;
}
