/** The comparison of declarations finds each kind of break, and accepts each kind of change that the promise allows. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { breaksIn } from './exports.ts';

const prelude = `
  declare const brand: unique symbol;
  type Id<Name> = string & { [brand]: Name };
  type Json<T> = T extends Date ? string : T extends object ? { [K in keyof T]: Json<T[K]> } : T;
  export {};`;
const open = '/** Later releases may add members. */';

/** In each declaration, `«a→b»` stands for `a` in the release and for `b` now. */
const broken = [
  ['export const «a→b»: 1', 'a: is gone'],
  ['declare class A {}; export «→type» { A }', 'A: is no longer a value'],
  ['export interface A { «→b: 1» }', 'A.b: is new and required'],
  ['export interface A { «b?: 1→» }', 'A.b: is gone'],
  ['export interface A { b«?→»: 1 }', 'A.b: is now required'],
  ['export interface A { b«→?»: 1 }', 'A.b: is now optional'],
  ['export interface A { next?: A; list: { «→b: 1» }[] }', 'A.list<0>.b: is new and required'],
  [`${open} export interface A { «b: 1→» }`, 'A.b: is gone'],
  ['export type A = Record<string, «1→2»>', 'A[string]: was 1, is 2'],
  ['export type A = { type: "a" } «| { type: "b" }→»', 'A: no longer has { type: "b"; }'],
  ['export type A = { type: "a" } | { type: "b"; «c: 1→» }', 'A.c: is gone'],
  ['export class A { f(a: string «| number→»): void }', 'A.f(0): no longer has number'],
  ['export class A { constructor(«→a: 1») }', 'A(0): is now required'],
  ['export class A { f(a: 1): 1; «f(a: 2): 1→» }', 'A.f(0): was 2, is 1'],
  ['export function f(«a?: 1→»): void', 'f: has fewer parameters'],
  ['export function f(...a: [b«?→»: unknown]): void', 'f(0): is now required'],
  ['export function f(a: { b?: 1 «| undefined→» }): void', 'f(0).b: no longer has undefined'],
  ['export function f(a: «string→Id<1>»): void', 'f(0): was string, is Id<1>'],
  ['export function f(a: (b: { «c: 1→» }) => void): void', 'f(0)(0).c: is gone'],
  ['export function f(): Id<«1→2»>', 'f(): was Id<1>, is Id<2>'],
  ['export function f(): Promise<string «→| null»>', 'f()<0>: may now be null'],
  ['export function f(): "a" «| "b"→»', 'f(): no longer has "b"'],
  ['export function f(): «→readonly» 1[]', 'f(): was 1[], is readonly 1[]'],
  ['export function f(): «any→unknown»', 'f(): was any, is unknown'],
  ['export function f<T>(a: T): «T→Json<T>»', 'f().at: was Date, is string'],
  ['export function f<T «→extends object»>(a: T): void', 'f<0>: was unknown, is object'],
  ['export type A<«T, U→U, T»> = [T, U]', 'A<0><0>: was "first", is "second"'],
  ['export type A<T = «1→2»> = T[]', 'A<0>: was 1, is 2'],
  ['export type A«→<T>» = 1', 'A: needs more type arguments'],
  ['export interface A<T> { b: T }; export const a: A<«1→2»>', 'a.b: was 1, is 2'],
];

const allowed = [
  'export interface A { id: Id<1>; «→b?: 1» }',
  `${open} export interface A { «→b: 1» }; export type Handler = (a: A) => void`,
  'export class A { #private; «→f(): void» }; export interface B { a: A }',
  'export type A = "a" | "b" «→| "c"»',
  'export type A = { type: "a" } | { type: "b" } «→| { type: "c" }»',
  'export function f(a: string «→| number, b?: 1»): { «→c: 1» }',
  'export function f<«T→U, V = 1»>(): Json<«T→U»>',
  'export function f(): «void→number»',
];

const declarations = [...broken.map(([text]) => text), ...allowed];
let found: string[];

beforeAll(() => {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-types-'));
  const entries = declarations.map((text, i) => {
    const [was, now] = ['$1', '$2'].map((side) => {
      const file = join(folder, `${i}${side}.d.cts`);
      writeFileSync(file, `${prelude}\n${text.replaceAll(/«(.*?)→(.*?)»/g, side)}`);
      return file;
    });
    return { name: text, was, now };
  });
  found = breaksIn(entries);
  return () => rmSync(folder, { recursive: true });
});

const breaksOf = (text) =>
  found.filter((line) => line.startsWith(text)).map((line) => line.slice(text.length + 1));

test.each(broken)('finds %s', (text, line) => {
  expect(breaksOf(text)).toContain(line);
});

test.each(allowed)('accepts %s', (text) => {
  expect(breaksOf(text)).toEqual([]);
});
