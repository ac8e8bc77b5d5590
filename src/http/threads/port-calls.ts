/** Bidirectional method calls between two threads over one message port. */
import { errorOf, problemOf, type Problem } from '../../domain/base/errors.ts';

type Message =
  | { readonly kind: 'question'; readonly id: number; readonly method: string; readonly args: unknown[] }
  | { readonly kind: 'answer'; readonly id: number; readonly answer: unknown }
  | { readonly kind: 'problem'; readonly id: number; readonly problem: Problem };

/** One end of the channel between a worker and its parent. */
interface Port {
  postMessage(message: Message): void;
  on(event: 'message', listen: (message: Message) => void): unknown;
}

interface PendingRequest {
  readonly resolve: (answer: unknown) => void;
  readonly reject: (error: Error) => void;
}

type Method = (...args: unknown[]) => Promise<unknown>;

/** `Remote` is the type of the object on the other side. All of its methods return promises. */
export class PortCalls<Remote> {
  readonly #port: Port;
  readonly #local: object;
  readonly #waiting = new Map<number, PendingRequest>();
  #asked = 0;

  /** `local` serves the other side's calls. */
  constructor(port: Port, local: object) {
    this.#port = port;
    this.#local = local;
    port.on('message', (message: Message) => this.#heard(message));
  }

  /** Number of pending calls. */
  get waiting(): number {
    return this.#waiting.size;
  }

  /** Arguments and results must be plain data or bytes. A remote exception is rethrown as a `ConclaveError`. */
  ask(method: keyof Remote & string, args: unknown[]): Promise<unknown> {
    this.#asked += 1;
    const id = this.#asked;
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject });
      this.#port.postMessage({ kind: 'question', id, method, args });
    });
  }

  /** Rejects all pending calls. Call when the other side has ended. */
  end(error: Error): void {
    for (const { reject } of this.#waiting.values()) reject(error);
    this.#waiting.clear();
  }

  #heard(message: Message): void {
    const { id } = message;
    if (message.kind === 'question') {
      const method = Reflect.get(this.#local, message.method) as Method;
      void method.apply(this.#local, message.args).then(
        (answer) => this.#port.postMessage({ kind: 'answer', id, answer }),
        (error: unknown) => this.#port.postMessage({ kind: 'problem', id, problem: problemOf(error) }),
      );
      return;
    }
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    if (message.kind === 'answer') waiting?.resolve(message.answer);
    else waiting?.reject(errorOf(message.problem));
  }
}
