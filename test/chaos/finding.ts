/** Counts the violations of one rule, and keeps the first few as evidence. */

export interface Check {
  readonly name: string;
  /** How many were found. */
  readonly found: number;
  /** Descriptions of the first few. */
  readonly evidence: readonly string[];
}

const EVIDENCE_MAX = 10;

export class Finding {
  readonly #name: string;
  readonly #evidence: string[] = [];
  #found = 0;

  constructor(name: string) {
    this.#name = name;
  }

  note(what: string): void {
    this.#found += 1;
    if (this.#evidence.length < EVIDENCE_MAX) this.#evidence.push(what);
  }

  check(): Check {
    return { name: this.#name, found: this.#found, evidence: this.#evidence };
  }
}
