/** A run as a link. */
import { describe, expect, it } from 'vitest';
import { lab, planOf, read, write } from '../../../adapters/tools/lab/lab.js';
import { linkTo, placeOf } from '../../../adapters/tools/lab/link.js';
import { scenes } from '../../../adapters/tools/lab/scenes.js';

describe('a link', () => {
  it.each(scenes.map((scene, at) => [scene.title, scene, at + 1] as const))(
    'has all of "%s"',
    (_, { plan, at }, scene) => {
      const place = { plan: { ...plan, broken: ['vote', 'disk'] as const }, at, scene };
      const link = linkTo(place);
      expect(placeOf(link)).toEqual(place);
      expect(link.length).toBeLessThan(160);
      // Only characters that stay as they are in an address.
      expect(new URL(link, 'http://lab/').hash).toBe(link);
    },
  );

  it('has keys, and no quote that would end it in a shell', () => {
    const plan = planOf(
      { seed: 1, nodes: 3, until: 9 },
      { 1: write('n1', 'a;:', "'"), 2: read('n2', 'y') },
    );
    const link = linkTo({ plan, at: 0, scene: 0 });
    expect(link).toBe('#1;1.3.9.0.0;1w1:a%3B%3A=%27;2r2:y');
    expect(placeOf(link)?.plan).toEqual(plan);
  });

  it('has the exact moment of each event', () => {
    const { plan, events } = lab({ seed: 1, nodes: 3, until: 900 }, { 400: write('n1', 'x', 1) });
    const moments = events.map(({ at }) => at);
    expect(moments.filter((at) => !Number.isInteger(at))).not.toEqual([]);
    expect(moments.map((at) => placeOf(linkTo({ plan, at, scene: 0 }))?.at)).toEqual(moments);
  });

  it('opens if the first version has made it', () => {
    const link = '#1;10.5.1060.716.4.m;300w3=1;420c125-34;505w3=7;705w1=8;860h';
    const place = placeOf(link);
    expect(place?.plan.steps.map(({ type }) => type)).toEqual([
      'write',
      'cut',
      'write',
      'write',
      'heal',
    ]);
    expect(place && linkTo(place)).toBe(link);
  });

  it.each(
    [
      ['', '#', '#2;1.3.900.0.0', '#1;1.3', '#1;1.99.900.0.0', '#1;1.3.900.0.0;10q1'],
      ['#1;1.3.900.0.0;5k9', '#1;1.3.900.0.0.?', '#1;1.3.1e99.0.0', '#1;1.3.900.0.0;5w1=%'],
    ].flat(),
  )('%j is none', (link) => {
    expect(placeOf(link)).toBeNull();
  });
});
