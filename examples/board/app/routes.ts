import { index, layout, route } from '@react-router/dev/routes';

export default [
  route('login', 'login.tsx'),
  layout('frame.tsx', [index('home.tsx'), route('boards/:board', 'board.tsx')]),
];
