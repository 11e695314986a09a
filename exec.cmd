@rem cmd.exe has no `exec`, which the npm scripts need elsewhere to receive signals.
@%*
