/** Whole numbers below a bound, by the generator of Park and Miller. */
export function seeded(seed: number): (bound: number) => number {
  return (bound) => (seed = (seed * 48_271) % (2 ** 31 - 1)) % bound;
}
