"""Whole programs with the native engine over SQLite."""

from tests import programs
from tests.native.engine import InFolder


class ProgramsOverSqliteTest(InFolder, programs.ProgramsTest):
    def test_a_fork_by_c_code_works_without_the_hooks_of_python(self):
        self.play("""
            import ctypes
            client.acquire("k").release()
            if ctypes.PyDLL(None).fork() == 0:
                os._exit(0 if client.acquire("k").release() else 1)
            assert os.wait()[1] == 0
        """)

    def test_a_child_needs_no_file_in_memory(self):
        self.play("""
            del os.memfd_create
            client.acquire("k").release()
            if os.fork() == 0:
                os._exit(0 if client.acquire("k").release() else 1)
            assert os.wait()[1] == 0
        """)

    def test_a_daemon_thread_may_get_an_error_during_the_exit(self):
        self.play("""
            import leasehold_native

            def slow_error(answer, real=leasehold_native.error_of):
                has_failed.set()
                time.sleep(0.5)
                return real(answer)

            class SlowFinalizer:
                def __del__(self, sleep=time.sleep):
                    sleep(1)

            sys.modules["slow"] = type(sys)("slow")
            sys.modules["slow"].finalizer = SlowFinalizer()
            leasehold_native.error_of, has_failed = slow_error, threading.Event()
            client.acquire("k")
            threading.Thread(target=client.try_acquire, args=["k"], daemon=True).start()
            has_failed.wait()
        """)

    def test_many_holds_need_no_threads(self):
        threads = self.play("""
            holds = [client.acquire(f"k/{number}") for number in range(1000)]
            time.sleep(0.3)
            print(len(os.listdir("/proc/self/task")))
        """)
        self.assertLessEqual(int(threads), 4)
