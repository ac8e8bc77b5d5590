/** How the steps of generated programs fail, and how the programs tell errors apart. */
import type { Step } from './programs.ts';

class PaymentError extends Error {}

/** Like many classes, it does not set `name`. */
export class Declined extends PaymentError {
  readonly details = { status: 402 };

  get reason(): string {
    return `${this.message}:${this.details.status}`;
  }
}

/** No step lists it in `errors`. */
class Blocked extends PaymentError {
  get reason(): string {
    return `${this.message}:blocked`;
  }
}

export class Outage extends Error {
  override readonly name = 'Outage';
}

/** Whether this try of a step fails. A use of its name counts like a try. */
export function fails({ failingTries }: Step, use: number, attempt: number): boolean {
  return use + attempt - 1 <= failingTries;
}

export function errorOf({ name, errorClass }: Step): Error {
  if (errorClass === undefined) return new RangeError(name);
  return errorClass === 'listed' ? new Declined(name) : new Blocked(name);
}

export function nameOf(error: unknown): string {
  if (error instanceof RangeError) return `RangeError ${error.message}`;
  if (!(error instanceof PaymentError)) return (error as Error).name;
  if (error instanceof Declined) return `Declined(${error.reason})`;
  return error instanceof Blocked ? `Blocked(${error.reason})` : 'PaymentError';
}
