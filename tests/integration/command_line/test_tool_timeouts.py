"""The tool's timeouts, while job control stops and continues the tool."""
import contextlib
import signal
import socket
import subprocess

import pytest

from cluster import BUILD, wait_for


@pytest.mark.parametrize(("is_backlog_full", "options", "error"), [
    (False, [], "no answer in time"), (False, ["--tls"], "no answer in time"), (True, [], "timed out")])
def test_a_tool_that_is_stopped_and_continued_still_times_out(is_backlog_full, options, error):
    with contextlib.ExitStack() as stack:
        # Like a frozen broker, this socket accepts nothing.  With a full backlog, even connect() waits.
        frozen = stack.enter_context(socket.create_server(("127.0.0.1", 0), backlog=0 if is_backlog_full else 100))
        if is_backlog_full:
            stack.enter_context(socket.create_connection(frozen.getsockname()))
        tool = stack.enter_context(subprocess.Popen(
            [BUILD / "flotilla", "topic", "list", "--brokers", f"127.0.0.1:{frozen.getsockname()[1]}",
             "--timeout-ms", "1500", *options], stderr=subprocess.PIPE, text=True))
        stack.callback(tool.kill)

        def has_ended():
            tool.send_signal(signal.SIGSTOP)
            with contextlib.suppress(subprocess.TimeoutExpired):
                tool.wait(0.01)
            tool.send_signal(signal.SIGCONT)
            return tool.poll() is not None

        wait_for(has_ended, "the tool's end")
        assert tool.returncode == 1
        assert error in tool.stderr.read()
