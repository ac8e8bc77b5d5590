/** The actors of the chaos run's bank. */
import { defineActor } from '../../src/plain-actors/define.ts';

export const OPENING_BALANCE = 1_000;

export interface Transfer {
  readonly number: number;
  readonly to: string;
  readonly amount: number;
  /** How the payer calls the payee. */
  readonly by: 'request' | 'send';
}

export interface Confirmation {
  /** Of the transfer. */
  readonly number: number;
  /** How many transfers the payer has made, with this one. */
  readonly paid: number;
}

export const account = defineActor('account', {
  state: () => ({ balance: OPENING_BALANCE, paid: 0 }),
  defaults: { maxRetries: 20 },
  methods: {
    deposit: ({ state }, amount: number) => (state.balance += amount),
    async transfer({ state, request, send }, { number, to, amount, by }: Transfer): Promise<Confirmation> {
      // The state changes first, so that money vanishes if a rejection does not discard the change, or a replay repeats it.
      state.balance -= amount;
      state.paid += 1;
      if (state.balance < 0) throw new RangeError(`transfer ${number} lacks ${-state.balance}`);
      const payee = { type: account, name: to };
      const deposit = { type: 'deposit', argument: amount } as const;
      await (by === 'request' ? request('pay', payee, deposit) : send('pay', payee, deposit));
      return { number, paid: state.paid };
    },
    close({ state, end }) {
      end();
      return state;
    },
  },
});
