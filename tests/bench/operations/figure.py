"""The result of a measurement."""
import math
import typing


class Figure(typing.NamedTuple):
    what: str
    value: float  # infinite for an event that never came
    target: float  # the highest value that Flotilla may have
    note: str = ""

    def line(self, system: str, is_judged: bool) -> str:
        verdict = f"{'meets' if self.value <= self.target else 'MISSES'} {self.target:g}" if is_judged else ""
        value = f"{self.value:.2f}" if math.isfinite(self.value) else "never"
        return f"{self.what:<62}{system:<23}{value:>7}  {verdict:<11}{self.note}"
